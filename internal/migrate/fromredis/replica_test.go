package fromredis

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replica"
)

// TestClassed checks that data which cannot be read is refused, so that the next copy is requested
// only after a long pause. A lost connection is different, even if it is lost within a copy.
func TestClassed(t *testing.T) {
	for _, c := range []struct {
		err     error
		refused bool
	}{
		{&rdb.FileError{Err: rdb.ErrFormat}, true},
		{&rdb.FileError{Err: rdb.ErrForeign}, true},
		{&rdb.FileError{Err: io.ErrUnexpectedEOF}, false},
		{&CommandError{Command: "VADD"}, true},
		{&DatabaseError{DB: 3, Count: 1}, true},
		{&engine.MemoryError{Limit: 1 << 30}, true},
		{io.EOF, false},
	} {
		err := classify(fmt.Errorf("the copy: %w", c.err))
		if errors.Is(err, replica.ErrRefused) != c.refused || !errors.Is(err, c.err) {
			t.Errorf("%v", err)
		}
	}
}
