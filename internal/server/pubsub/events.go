package pubsub

import (
	"strconv"
	"strings"
)

// EventChannel returns the channel of a keyspace notification. prefix is such as "__keyspace@".
func EventChannel(prefix string, db int, name string) []byte {
	channel := append(make([]byte, 0, len(prefix)+len(name)+8), prefix...)
	return append(append(strconv.AppendInt(channel, int64(db), 10), "__:"...), name...)
}

// mayGetEvents reports whether a subscription may get keyspace notifications. All of their channels
// begin with "__key" or "__subkey". Of a pattern, only the first character is looked at.
func mayGetEvents(k Kind, name string) bool {
	if k == Pattern {
		return strings.IndexAny(name, `_*?[\`) == 0
	}
	return k == Channel && (strings.HasPrefix(name, "__key") || strings.HasPrefix(name, "__subkey"))
}

// HearsEvents reports whether any subscriber may get keyspace notifications. It takes no lock.
func (h *Hub) HearsEvents() bool { return h.events.Load() > 0 }
