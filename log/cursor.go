package log

import (
	"fmt"
	"strconv"
	"strings"
)

// Cursor is a position in the log of one shard: a generation, and the offset of the next frame to
// read there. The numbers do not say whether two cursors are in one history: the lineage says how
// the generations are connected.
type Cursor struct {
	Generation uint64 `json:"generation"`
	Offset     uint64 `json:"offset"`
}

// Less reports whether c is before other. A later generation has a greater number.
//
// REQUIRES: both cursors are in one history.
func (c Cursor) Less(other Cursor) bool {
	return c.Generation < other.Generation || c.Generation == other.Generation && c.Offset < other.Offset
}

// String returns "generation:offset" in decimal, the form that ParseCursor reads.
func (c Cursor) String() string {
	return strconv.FormatUint(c.Generation, 10) + ":" + strconv.FormatUint(c.Offset, 10)
}

// ParseCursor reads the form that String writes, and nothing else: no signs and no spaces.
func ParseCursor(s string) (Cursor, error) {
	g, o, ok := strings.Cut(s, ":")
	if !ok {
		return Cursor{}, fmt.Errorf("log: cursor %q: want generation:offset", s)
	}
	gen, err := strconv.ParseUint(g, 10, 64)
	if err != nil {
		return Cursor{}, fmt.Errorf("log: cursor %q: generation: %w", s, err)
	}
	off, err := strconv.ParseUint(o, 10, 64)
	if err != nil {
		return Cursor{}, fmt.Errorf("log: cursor %q: offset: %w", s, err)
	}
	return Cursor{Generation: gen, Offset: off}, nil
}

// Cause says why a generation began. The numbers are stored in segment headers: never change them.
type Cause uint32

// The causes of generations.
const (
	CauseCreate    Cause = 1 // the directory was created
	CauseFlush     Cause = 2 // FLUSHALL, or FLUSHDB when no other database has keys
	CauseCrash     Cause = 3 // the store was not closed cleanly
	CauseRestore   Cause = 4 // restored from a snapshot
	CausePromotion Cause = 5 // a replica became the primary
	CauseRepair    Cause = 6 // repaired, re-sharded
	// -- add new causes here --
)

// String returns the name that FEED.INFO and the tools show. The manifest has the number.
func (c Cause) String() string { return name(causeNames, int(c), "cause") }

// ParseCause is the inverse of Cause.String for known causes.
func ParseCause(s string) (Cause, error) {
	for c, n := range causeNames {
		if n == s && n != "" {
			return Cause(c), nil
		}
	}
	return 0, fmt.Errorf("log: unknown cause of a generation %q", s)
}

var causeNames = []string{
	CauseCreate:    "create",
	CauseFlush:     "flushall",
	CauseCrash:     "crash",
	CauseRestore:   "restore",
	CausePromotion: "promotion",
	CauseRepair:    "repair",
}

// FrameCause says why the effect of a frame happened. The numbers are stored in frames: never
// change them.
type FrameCause uint8

// The causes of frames.
const (
	ByClient   FrameCause = 0 // a command
	ByExpiry   FrameCause = 1 // a deadline passed
	ByEviction FrameCause = 2 // maxmemory
	ByScript   FrameCause = 3 // EVAL, FCALL
	ByRestore  FrameCause = 4 // a restore
	ByMove     FrameCause = 5 // a key arrives from another replica group of a cluster, or has left
	ByCopy     FrameCause = 6 // a full copy from Redis has found a difference
	// -- add new causes here --
)

// String returns the name that FEED.READ shows with WITHMETA.
func (c FrameCause) String() string { return name(frameCauseNames[:], int(c), "cause") }

// FrameCauses is the number of the causes before ByMove.
const FrameCauses = int(ByMove)

var frameCauseNames = [...]string{
	ByClient:   "client",
	ByExpiry:   "expired",
	ByEviction: "evicted",
	ByScript:   "script",
	ByRestore:  "restore",
	ByMove:     "moved",
	ByCopy:     "copy",
}

// Policy says when appended frames are made durable. It also decides what an acknowledgement means
// and when frames become visible.
type Policy int

// The policies, with the names that appendfsync gives them.
const (
	EverySec Policy = iota // fsync once a second; visible when written
	Always                 // group commit; visible when durable
	No                     // the operating system decides; visible when written
)

// String returns the word that appendfsync uses.
func (p Policy) String() string { return name(policyNames, int(p), "policy") }

// ParsePolicy reads the word that appendfsync uses, in upper or lower case.
func ParsePolicy(s string) (Policy, error) {
	for p, n := range policyNames {
		if strings.EqualFold(n, s) {
			return Policy(p), nil
		}
	}
	return 0, fmt.Errorf("log: unknown policy %q: want always, everysec or no", s)
}

var policyNames = []string{EverySec: "everysec", Always: "always", No: "no"}

func name(names []string, n int, what string) string {
	if n >= 0 && n < len(names) && names[n] != "" {
		return names[n]
	}
	return what + "(" + strconv.Itoa(n) + ")"
}
