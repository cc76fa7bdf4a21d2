package pubsub

import (
	"maps"
	"slices"
)

// Subscriptions are the names to which one subscriber has subscribed. They belong to the
// subscriber, and every change is passed on to the Hub.
type Subscriptions struct {
	hub   *Hub
	who   Subscriber
	names [kinds]map[string]struct{}
	size  int // size of the names in bytes
}

// Of returns the subscriptions of s, which are empty at first.
func (h *Hub) Of(s Subscriber) Subscriptions { return Subscriptions{hub: h, who: s} }

// Add subscribes to a name.
func (u *Subscriptions) Add(k Kind, name []byte) {
	if _, has := u.names[k][string(name)]; has {
		return
	}
	if u.names[k] == nil {
		u.names[k] = make(map[string]struct{})
	}
	own := string(name)
	u.names[k][own] = struct{}{}
	u.size += len(own)
	u.hub.subscribe(k, own, u.who)
}

// Remove ends the subscription to a name.
func (u *Subscriptions) Remove(k Kind, name []byte) {
	own := string(name)
	if _, has := u.names[k][own]; has {
		delete(u.names[k], own)
		u.size -= len(own)
		u.hub.unsubscribe(k, own, u.who)
	}
}

// Offer delivers a message to this subscriber alone, as Hub.Publish would. With shard it does as
// Hub.PublishShard would.
func (u *Subscriptions) Offer(shard bool, channel, message []byte) {
	if shard {
		if _, has := u.names[Shard][string(channel)]; has {
			u.who.Deliver(Push("smessage", channel, message))
		}
		return
	}
	if _, has := u.names[Channel][string(channel)]; has {
		u.who.Deliver(Push("message", channel, message))
	}
	for pattern := range u.names[Pattern] {
		if u.hub.match([]byte(pattern), channel) {
			u.who.Deliver(Push("pmessage", []byte(pattern), channel, message))
		}
	}
}

// Names returns the names of a kind, in order.
func (u *Subscriptions) Names(k Kind) []string { return slices.Sorted(maps.Keys(u.names[k])) }

// Len returns the number of names of a kind.
func (u *Subscriptions) Len(k Kind) int { return len(u.names[k]) }

// Memory returns the bytes that the names take: their text, and perName for each.
func (u *Subscriptions) Memory(perName int) int {
	return u.size + perName*(len(u.names[Channel])+len(u.names[Pattern])+len(u.names[Shard]))
}

// Any reports whether there are any subscriptions.
func (u *Subscriptions) Any() bool {
	return len(u.names[Channel])+len(u.names[Pattern])+len(u.names[Shard]) > 0
}

// Clear ends all subscriptions.
func (u *Subscriptions) Clear() {
	for k := range u.names {
		for name := range u.names[k] {
			u.hub.unsubscribe(Kind(k), name, u.who)
		}
		u.names[k] = nil
	}
	u.size = 0
}
