package stats

import (
	"slices"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
)

// redacted returns a request without its passwords, for the command logs and MONITOR. It does not
// change args.
func redacted(cmd *command.Command, args [][]byte) [][]byte {
	secret := cmd.Secret
	if secret == nil {
		return args
	}

	// The request may be malformed, so only the words before an argument decide, and no parse.
	out, until := slices.Clone(args), 0
	for i := 1; i < len(args); i++ {
		isSetting := secret.Settings && i >= 2
		if i <= until || (secret.From > 0 && i >= secret.From) || (isSetting && !config.MayShow(args[2:], i-2)) {
			out[i] = []byte("(redacted)")
		}
		for keyword, n := range secret.After {
			if ascii.EqualFold(args[i], keyword) {
				until = max(until, i+n)
			}
		}
	}
	return out
}

// RequestBytes returns the size of a request in RESP.
func RequestBytes(args [][]byte) (n int64) {
	n = headerSize(len(args))
	for _, a := range args {
		n += headerSize(len(a)) + int64(len(a)) + 2
	}
	return n
}

// headerSize returns the size of a RESP header with the length n, such as "$12\r\n".
func headerSize(n int) int64 {
	size := int64(4)
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

// maxRequestBytes returns an upper bound for RequestBytes. It is quick enough for every command.
func maxRequestBytes(args [][]byte) int64 {
	const header = 24 // of a length of 20 digits
	n := header * (len(args) + 1)
	for _, a := range args {
		n += len(a) + 2
	}
	return int64(n)
}
