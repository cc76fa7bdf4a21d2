package kevy

import (
	"fmt"
	"strconv"

	"github.com/kevydb/kevy/internal/client/reply"
)

var errReply = fmt.Errorf("kevy: %w", reply.ErrMalformed)

// readReply decodes a whole reply. An error reply is returned as err.
func readReply(b []byte) (v any, err error) {
	v, _, err = parseReply(b)
	if e, ok := v.(Error); ok {
		return nil, e
	}
	return v, err
}

// parseReply decodes the first RESP value in b and returns the rest of b. The value is a string,
// int64, uint64, nil, []any, or an Error for an error reply.
func parseReply(b []byte) (v any, rest []byte, err error) {
	p, rest, err := reply.Next(b)
	switch {
	case err != nil && p.Kind == ':': // it may be larger than an int64
		u, uerr := strconv.ParseUint(string(p.Text), 10, 64)
		if uerr == nil {
			return u, rest, nil
		}
		return nil, nil, err
	case err != nil:
		return nil, nil, err
	case p.Kind == '+', p.Kind == '$' && p.N >= 0:
		return string(p.Text), rest, nil
	case p.Kind == '-':
		return Error(p.Text), rest, nil
	case p.Kind == ':':
		return p.N, rest, nil
	case p.Kind == '$', p.Kind == '*' && p.N < 0:
		return nil, rest, nil
	case p.Kind != '*' || p.N > int64(len(rest)):
		return nil, nil, fmt.Errorf("%w: %q", errReply, p.Kind)
	}

	list := make([]any, p.N)
	for i := range list {
		if list[i], rest, err = parseReply(rest); err != nil {
			return nil, nil, err
		}
	}
	return list, rest, nil
}
