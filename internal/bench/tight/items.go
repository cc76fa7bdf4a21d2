package tight

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
)

// itemPrefix begins the keys that the jobs repair.
const itemPrefix = "item:"

// version is what differs between two saves of an item. All saves have the same length.
type version struct {
	mispriced bool // the deploy's mistake
	sold      int
}

// shape says how items are stored.
type shape struct {
	size   int // bytes of a string, or of a hash's fields and values
	hashes bool
}

// key returns the name of a key. Neighbours in number are not neighbours by name.
func key(prefix string, n int) string { return fmt.Sprintf("%s%08x", prefix, uint32(n)*0x9e3779b1) }

// noise returns hexadecimal digits that depend only on n. They compress to half, at best.
func noise(n, length int) string {
	source, raw := rand.NewPCG(uint64(n), 1), make([]byte, 0, length/2+8)
	for 2*len(raw) < length {
		raw = binary.LittleEndian.AppendUint64(raw, source.Uint64())
	}
	return hex.EncodeToString(raw)[:length]
}

func (v version) price() string {
	if v.mispriced {
		return "100"
	}
	return "995"
}

func (v version) stock() string { return strconv.Itoa(999 - v.sold) }

// json returns an item as a string.
func (s shape) json(n int, v version) string {
	head, tail := `{"price":`+v.price()+`,"stock":`+v.stock()+`,"text":"`, `"}`
	return head + noise(n, s.size-len(head)-len(tail)) + tail
}

// fields returns an item as the fields and values of a hash.
func (s shape) fields(n int, v version) []string {
	const valueBytes = 56
	fields := []string{"price", v.price(), "stock", v.stock()}
	for text := noise(n, s.size-len("price995stock999")); text != ""; {
		name := "text" + strconv.Itoa(len(fields)/2)
		text = text[min(len(name), len(text)-1):] // the name counts
		end := min(valueBytes, len(text))
		fields, text = append(fields, name, text[:end]), text[end:]
	}
	return fields
}

// save returns the command that writes a whole item, as an object mapper does.
func (s shape) save(n int, v version) []string {
	if s.hashes {
		return append([]string{"HSET", key(itemPrefix, n)}, s.fields(n, v)...)
	}
	return []string{"SET", key(itemPrefix, n), s.json(n, v)}
}

// load returns the command that reads an item.
func (s shape) load(n int) []string {
	if s.hashes {
		return []string{"HGETALL", key(itemPrefix, n)}
	}
	return []string{"GET", key(itemPrefix, n)}
}

// is reports whether the reply to load is a version of the item.
func (s shape) is(reply any, n int, v version) bool {
	if !s.hashes {
		return reply == s.json(n, v)
	}
	got, _ := reply.([]any)
	return maps.Equal(byField(got), byField(s.fields(n, v)))
}

func byField[T any](pairs []T) map[any]any {
	values := map[any]any{}
	for i := 1; i < len(pairs); i += 2 {
		values[pairs[i-1]] = pairs[i]
	}
	return values
}

// page returns the command that adds an entry to the cache.
func (s shape) page(n int) []string {
	return []string{"SET", key("page:", n), noise(-n, s.size), "EX", "86400"}
}
