package fromredis

import (
	"bufio"
	"errors"
	"io"
	"math"

	"github.com/kevydb/kevy/resp"
)

// requests reads the commands of an append-only file or of a primary.
type requests struct {
	in   *bufio.Reader
	r    *resp.Reader
	fed  int64        // number of bytes read from in
	idle func() error // called before a read that may block; may be nil
}

func newRequests(in *bufio.Reader) *requests {
	// The server has accepted these commands, perhaps under higher limits than kevy has for its
	// clients.
	limits := new(resp.Limits)
	limits.AnyCount.Store(true)
	limits.QueryBuffer.Store(math.MaxInt64)
	return &requests{in: in, r: resp.NewReader(limits)}
}

// at returns the offset after the last request returned, counted from where reading began.
func (q *requests) at() int64 { return q.fed - int64(q.r.Buffered()) }

// next returns the next request, which is valid until the next call. At the end it returns io.EOF,
// or io.ErrUnexpectedEOF if a request is incomplete.
func (q *requests) next() ([][]byte, error) {
	for {
		args, err := q.r.Next()
		if !errors.Is(err, resp.ErrIncomplete) {
			return args, err
		}
		if q.in.Buffered() == 0 && q.idle != nil {
			if err := q.idle(); err != nil {
				return nil, err
			}
		}
		n, err := q.in.Read(q.r.Space())
		q.r.Advance(n)
		q.fed += int64(n)
		if n == 0 && err != nil {
			if errors.Is(err, io.EOF) && q.r.Buffered() > 0 {
				return nil, io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
}
