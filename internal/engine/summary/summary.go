package summary

import (
	"bytes"
	"iter"
	"net/netip"
	"strings"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Slice is a run of whole groups in one segment.
type Slice struct {
	From, To        log.Cursor
	FirstMS, LastMS int64
	LastTxn         uint64 // of its last group over several shards; 0 if it has none
	// Rows is empty if the slice must be read: it has too many kinds, or a frame that concerns every
	// question, such as a flush.
	Rows []Row

	tickShift uint8
}

// TickMS returns how exact the times of Ticks are.
func (s *Slice) TickMS() int64 { return 1 << s.tickShift }

func (s *Slice) tickOf(ms int64) int64 { return (ms - s.FirstMS) >> s.tickShift }

// Tick is a time with its first and last millisecond, and a row's changes in that time.
type Tick struct{ FirstMS, LastMS, Changes int64 }

// Ticks yields when the changes of a row were made.
func (s *Slice) Ticks(r *Row) iter.Seq[Tick] {
	return func(yield func(Tick) bool) {
		for i, n := range r.ticks {
			first := s.FirstMS + int64(i)<<s.tickShift
			if n > 0 && !yield(Tick{max(first, r.FirstMS), min(first+s.TickMS()-1, r.LastMS), int64(n)}) {
				return
			}
		}
	}
}

// Kind is what the changes of a row have in common.
type Kind struct {
	Cause        log.FrameCause
	Command      log.Command
	Op           effect.Op
	DB           uint16
	Scope        Scope
	Prefix       string // all keys begin with it
	User, Client string // as in log.Frame.Author
	IP           netip.Addr
}

// Scope says how a row's prefix was chosen.
type Scope uint8

// The scopes. A slice with many prefixes uses the later ones.
const (
	Fine   Scope = iota // PrefixOf each key
	Coarse              // FirstPart of each key
	AnyKey              // no prefix
)

// Flags say more about the frames of a row.
type Flags uint8

// The flags.
const (
	// Grouped says that a frame has several keys, or is not alone in its group.
	Grouped Flags = 1 << iota
	// SeveralKeys says that a frame has several keys, which may be in other rows.
	SeveralKeys
	// ManyPorts says that there were too many ports to list.
	ManyPorts
	// Led says that one connection has probably made most of the changes.
	Led
)

// ticks is the most ticks of a slice.
const ticks = 32

// Row counts the changes of one kind. A change is what one frame does to one key.
type Row struct {
	Kind
	Flags
	Frames          int64 // whose first key is in this row
	Changes         int64
	FirstMS, LastMS int64
	Ports           []uint16 // ascending; 0 for a writer without an address; empty with ManyPorts

	ticks [ticks]uint32
}

// Has reports whether a flag is set.
func (f Flags) Has(flag Flags) bool { return f&flag != 0 }

// MayHave reports whether a key of the row may begin with one of the prefixes. No prefixes stand
// for all keys.
func (k *Kind) MayHave(prefixes [][]byte) bool {
	for _, p := range prefixes {
		cut := len(k.Prefix) == longestPrefix && strings.HasPrefix(string(p), k.Prefix)
		if cut || k.Within(p) {
			return true
		}
		// The keys of "app:user:" have a row of their own, and are not in that of "app:".
		if len(p) > len(k.Prefix) && string(k.Scope.prefixOf(p)) == k.Prefix {
			return true
		}
	}
	return len(prefixes) == 0
}

// Within reports whether all keys of the row begin with a prefix.
func (k *Kind) Within(prefix []byte) bool { return strings.HasPrefix(k.Prefix, string(prefix)) }

// KindOf returns the fine kind of a frame with a single key.
func KindOf(f *log.Frame) Kind { return kindOf(f, f.Key, Fine) }

func kindOf(f *log.Frame, key []byte, scope Scope) Kind {
	user, client := f.Author()
	return Kind{f.Cause, f.Command, f.Op, f.DB, scope, string(scope.prefixOf(key)), user, client, f.Address().Addr()}
}

// longestPrefix is the number of bytes at which a prefix is cut.
const longestPrefix = 128

func (s Scope) prefixOf(key []byte) []byte {
	switch s {
	case Fine:
		return PrefixOf(key)
	case Coarse:
		return FirstPart(key)
	}
	return nil
}

// FirstPart returns a key up to its first colon, or nothing if it has none.
func FirstPart(key []byte) []byte { return key[:min(bytes.IndexByte(key, ':')+1, longestPrefix)] }

// PrefixOf returns the parts of a key before its id: "app:v2:user:" of "app:v2:user:17:cart". A
// part ends with a colon. It counts as an id if it has two digits, unless it is the first part.
func PrefixOf(key []byte) []byte {
	end, digits := len(FirstPart(key)), 0
	for i := end; end > 0 && i < min(len(key), longestPrefix) && digits < 2; i++ {
		switch c := key[i]; {
		case c == ':':
			end, digits = i+1, 0
		case '0' <= c && c <= '9':
			digits++
		}
	}
	return key[:end]
}
