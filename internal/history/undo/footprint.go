package undo

import (
	"bytes"
	"hash/crc32"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// Footprint says roughly which changes an undo has selected. It has only short hashes of addresses
// and prefixes, so that an erasure need not remove it.
type Footprint struct {
	FirstMS int64 `json:"first"`
	LastMS  int64 `json:"last"`
	// Changes counts the changes of each host, and those of each host and family of commands.
	Changes map[uint16]int64 `json:"changes"`
}

// Footprint returns the footprint of an undo or of its plan.
func (r *Result) Footprint() Footprint {
	f := Footprint{FirstMS: r.FirstMS, LastMS: r.LastMS, Changes: map[uint16]int64{}}
	for _, s := range r.Selected {
		if r.CutFlush && slices.Contains([]string{"FLUSHALL", "FLUSHDB", "SWAPDB"}, s.Command) {
			continue
		}
		f.Changes[shortHash(HostOf(s.Address))] += s.Changes
		f.Changes[hashOfFamily(s.Address, s.Command)] += s.Changes
	}
	return f
}

// Covers reports whether the undo has selected so many changes of a host in a span of time, some of
// them with a command.
func (f *Footprint) Covers(firstMS, lastMS, changes int64, address, command string) bool {
	return f.FirstMS <= firstMS && lastMS <= f.LastMS &&
		f.Changes[shortHash(HostOf(address))] >= changes && f.Changes[hashOfFamily(address, command)] > 0
}

// HostOf returns an address without its port.
func HostOf(address string) string {
	if addr, err := netip.ParseAddrPort(address); err == nil {
		return addr.Addr().String()
	}
	return address
}

func hashOfFamily(address, command string) uint16 {
	return shortHash(HostOf(address) + " " + log.CommandNamed(command).Family().String())
}

func shortHash[T string | []byte](text T) uint16 { return uint16(crc32.ChecksumIEEE([]byte(text))) }

// Receipt describes an undo that has run to its end. The records in the log say the same key by
// key, but only a replay of each key can read them.
type Receipt struct {
	Footprint
	ID        string   `json:"id"`
	EndMS     int64    `json:"end"`
	Conflicts int64    `json:"conflicts"`
	Prefixes  []uint16 `json:"prefixes"` // of the selected keys; empty if they are many
}

// mostReceipts limits the side file UNDONE.
const mostReceipts = 32

type receiptFile struct {
	Receipts []Receipt `json:"receipts"`
}

// Receipts returns the receipts of a store's newest undos, oldest first.
func Receipts(e *engine.Engine) []Receipt {
	file, _ := sidefile.Read[receiptFile](e.FS(), e.Dir().Path(), sidefile.Undone) // without it, nothing counts as undone
	return file.Receipts
}

// prefixHashes is a set of the prefixes of some keys.
type prefixHashes map[uint16]bool

func (h prefixHashes) add(key []byte) { h[hashOfPrefix(key)] = true }

func hashOfPrefix(key []byte) uint16 { return shortHash(firstPart(key)) }

// onlySome ends a prefix that covers no longer ones. PREFIX queue:0 is the undo of a row on queue:,
// but not of one on queue:mail:.
const onlySome = "*"

// receiptPrefixes returns the Prefixes of the undo's receipt.
func (r *run) receiptPrefixes() []uint16 {
	if len(r.result.Prefixes) > mostPrefixes {
		return nil
	}

	// Keys that needed no change count too, but only as far as the request goes: with EXCEPT
	// user:live:, an expired user:tmp:1 says nothing about user:. Nor does it with PREFIX user:tmp:,
	// or with a CLIENT alone, whose host may run another program that has deleted the users.
	selected, hashes := maps.Clone(r.report.selected), prefixHashes{}
	for _, prefix := range r.req.Except {
		delete(selected, hashOfPrefix(prefix))
	}
	byWriterAlone := r.req.namesWriters() && len(r.req.Prefixes) == 0
	if len(selected) <= mostPrefixes && !byWriterAlone {
		maps.Copy(hashes, selected)
	}
	for _, filter := range slices.Concat(r.req.Prefixes, r.req.Keys) {
		delete(hashes, hashOfPrefix(filter))
	}
	for _, prefix := range r.req.Prefixes {
		if end := bytes.LastIndexByte(prefix, ':') + 1; end < len(prefix) {
			prefix = slices.Concat(prefix[:end], []byte(onlySome))
		}
		if selected[hashOfPrefix(prefix)] && len(hashes) < mostPrefixes {
			hashes[shortHash(prefix)] = true
		}
	}

	for _, p := range r.result.Prefixes {
		hashes.add([]byte(p.Prefix))
	}
	return slices.Sorted(maps.Keys(hashes))
}

// MayHaveSelected reports whether the undo may have selected keys with a prefix that ends in a
// colon. They need not have changed: a queue that got a wrong TTL may have been emptied since.
func (r *Receipt) MayHaveSelected(prefix string) bool {
	for i := range len(prefix) {
		if prefix[i] == ':' && slices.Contains(r.Prefixes, shortHash(prefix[:i+1])) {
			return true
		}
	}
	return len(r.Prefixes) == 0 || !strings.Contains(prefix, ":") ||
		slices.Contains(r.Prefixes, shortHash(prefix+onlySome))
}

// IsIn reports whether a log has the undo's frames. A rewind or a full copy may have removed them.
func (r *Receipt) IsIn(h *history.History) (found bool) {
	point, _ := (&Request{ID: r.ID}).since() // the ID is one of NewID
	beganMS, _ := point.Time()
	q := &history.Query{Wants: func(_ *summary.Slice, row *summary.Row) bool { return IDIn(row.Client) == r.ID }}
	for shard := 0; shard < h.Shards() && !found; shard++ {
		_ = h.ScanTimes(shard, beganMS, r.EndMS, q, func(f *log.Frame) error { // after an error, none is found
			if found = undoOf(f) == r.ID; found {
				return history.ErrStop
			}
			return nil
		})
	}
	return found
}

// fileReceipt adds the receipt of a finished undo, or removes that of the undo which it has
// reverted. A failure is ignored: the row then offers its undo again, which changes nothing.
func (r *run) fileReceipt() {
	result := &r.result
	if r.req.DryRun || result.Keys == 0 {
		return
	}
	all := slices.DeleteFunc(Receipts(r.Engine), func(old Receipt) bool { return old.ID == r.req.ID })
	if r.req.ID == "" {
		all = append(all[max(0, len(all)+1-mostReceipts):], Receipt{
			Footprint: result.Footprint(), ID: result.ID, EndMS: r.Engine.Now(),
			Conflicts: result.Conflicts, Prefixes: r.receiptPrefixes(),
		})
	}
	_ = sidefile.Write(r.Engine.FS(), r.Engine.Dir().Path(), sidefile.Undone, receiptFile{all})
}
