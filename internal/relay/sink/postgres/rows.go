package postgres

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// maxKey is the length of the longest key that stands for itself in the column key. An entry of a
// B-tree index has at most 2,704 bytes.
const maxKey = 2048

// keyText returns the text for the column key, and whether that text is the key itself. Different
// keys have different texts.
//
// A key that is not text is written as PostgreSQL writes a bytea: \x and hex digits. So is a key
// that has the prefix \x. A text above maxKey is cut, and gets "#" and the key's SHA-256. It is
// then still longer than maxKey, so it is not the text of a short key.
func keyText(key []byte) (text []byte, same bool) {
	text, same = key, true
	if !sink.IsText(key) || bytes.HasPrefix(key, []byte(`\x`)) {
		text, same = hex.AppendEncode([]byte(`\x`), key[:min(len(key), maxKey)]), false
	}
	if len(text) <= maxKey {
		return text, same
	}
	end := maxKey
	for !utf8.RuneStart(text[end]) {
		end--
	}
	sum := sha256.Sum256(key)
	return hex.AppendEncode(append(text[:end:end], '#'), sum[:]), false
}

// eventRows builds the parameters of appendEvents.
type eventRows struct{ id, op, db, key, time, event array }

// encode returns an array for each column, with an element for each event.
func (r *eventRows) encode(events []sink.Event) [][]byte {
	r.id.reset(oidText)
	r.op.reset(oidText)
	r.db.reset(oidInteger)
	r.key.reset(oidText)
	r.time.reset(oidTimestamptz)
	r.event.reset(oidJSONB)

	// An event about many keys has NULL as its key, and perhaps as its database.
	for i := range events {
		e := &events[i]
		r.id.bytes(e.ID)
		r.op.text(string(e.Op))
		if e.DB == sink.NoDB {
			r.db.null()
		} else {
			r.db.integer(e.DB)
		}
		if e.Op.HasKey() {
			text, _ := keyText(e.Key)
			r.key.bytes(text)
		} else {
			r.key.null()
		}
		r.time.time(e.TimeMS)
		r.event.jsonb(e.JSON)
	}
	return parameters(&r.id, &r.op, &r.db, &r.key, &r.time, &r.event)
}

// documentRows builds the parameters of writeDocuments.
type documentRows struct {
	db, key, kind, value, expires, epoch, rawKey array // of the keys that exist
	goneDB, goneKey                              array // of the others

	order []int // indexes of the events
}

// encode takes the last event of each key, because an upsert refuses to change a row twice.
// REQUIRES: each event has a key.
func (r *documentRows) encode(events []sink.Event) [][]byte {
	r.db.reset(oidInteger)
	r.key.reset(oidText)
	r.kind.reset(oidText)
	r.value.reset(oidJSONB)
	r.expires.reset(oidTimestamptz)
	r.epoch.reset(oidBigint)
	r.rawKey.reset(oidBytea)
	r.goneDB.reset(oidInteger)
	r.goneKey.reset(oidText)

	// Sorting brings the events of a key together, and lets the server walk its index in order.
	byKey := func(i, j int) int {
		return cmp.Or(bytes.Compare(events[i].Key, events[j].Key), events[i].DB-events[j].DB)
	}
	r.order = r.order[:0]
	for i := range events {
		r.order = append(r.order, i)
	}

	// Among the events of a key the last one sorts first, and only that one is taken.
	slices.SortFunc(r.order, func(i, j int) int { return cmp.Or(byKey(i, j), j-i) })
	for n, i := range r.order {
		if n == 0 || byKey(r.order[n-1], i) != 0 {
			r.add(&events[i])
		}
	}
	return parameters(&r.db, &r.key, &r.kind, &r.value, &r.expires, &r.epoch, &r.rawKey, &r.goneDB, &r.goneKey)
}

// add adds the last event of a key, as a row to write or as one to delete.
func (r *documentRows) add(e *sink.Event) {
	// A rejected document is deleted too, so that the table keeps no older value.
	text, same := keyText(e.Key)
	if e.Op != sink.OpPut {
		r.goneDB.integer(e.DB)
		r.goneKey.bytes(text)
		return
	}

	// A key without an expiry time has NULL there.
	r.db.integer(e.DB)
	r.key.bytes(text)
	r.kind.text(e.Document.Type)
	r.value.jsonb(e.Document.Value)
	r.epoch.bigint(e.Document.Epoch)
	if e.Document.ExpiresMS == 0 {
		r.expires.null()
	} else {
		r.expires.time(e.Document.ExpiresMS)
	}

	// raw_key has the exact key only where the column key can't.
	if same {
		r.rawKey.null()
	} else {
		r.rawKey.bytes(e.Key)
	}
}

func parameters(arrays ...*array) [][]byte {
	out := make([][]byte, len(arrays))
	for i, a := range arrays {
		out[i] = a.parameter()
	}
	return out
}
