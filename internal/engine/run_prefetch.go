package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// Prefetcher brings what the next commands will read into the processor's caches. See
// state.Keyspace.PrefetchIndex. The zero value is ready. It is not safe for concurrent use.
type Prefetcher struct{ keys [MaxShards][]prefetchKey }

type prefetchKey struct {
	hash    uint64
	element []byte // what the command will look up in a collection; nil if unknown
	place   state.Place
}

// Prefetch prefetches what requests will look up: the records of their keys, and elements of large
// collections. It guesses from the form of common commands. A wrong guess does no harm.
func (p *Prefetcher) Prefetch(e *Engine, requests [][][]byte) {
	var mask, elements log.ShardSet
	seed := e.Seed()
	for i := range e.shards {
		p.keys[i] = p.keys[i][:0]
	}
	for _, args := range requests {
		keys, step, element := guessKeys(args)
		for i := 0; i < min(len(keys), step*mostPrefetched); i += step {
			h := state.Hash(seed, keys[i])
			shard := command.ShardOfHash(h, len(e.shards))
			p.keys[shard] = append(p.keys[shard], prefetchKey{})
			k := &p.keys[shard][len(p.keys[shard])-1]
			k.hash, k.element = h, element
			mask.Add(shard)
			if element != nil {
				elements.Add(shard)
			}
		}
	}

	// Each step needs the memory that the step before has asked for.
	p.each(e, mask, prefetchIndex)
	p.each(e, mask, prefetchRecords)
	p.each(e, elements, prefetchElements)
}

func prefetchIndex(ks *state.Keyspace, keys []prefetchKey) {
	for i := range keys {
		ks.PrefetchIndex(keys[i].hash)
	}
}

func prefetchRecords(ks *state.Keyspace, keys []prefetchKey) {
	for i := range keys {
		ks.PrefetchRecord(keys[i].hash)
	}
}

func prefetchElements(ks *state.Keyspace, keys []prefetchKey) {
	for i := range keys {
		if k := &keys[i]; k.element != nil {
			k.place = ks.PrefetchBranch(k.hash, k.element)
		}
	}
	for i := range keys {
		keys[i].place = ks.PrefetchBelow(keys[i].place)
	}
	for i := range keys {
		ks.PrefetchElement(keys[i].place)
	}
}

// mostPrefetched is how many keys of one request are prefetched.
const mostPrefetched = 16

// guessKeys guesses which keys a request will look up, and which element of a value. Every step-th
// item of keys is a key. It only looks at letters of the command's name: finding the command's row
// takes longer than a wrong guess costs.
func guessKeys(args [][]byte) (keys [][]byte, step int, element []byte) {
	if len(args) < 2 || len(args[0]) < 2 {
		return nil, 1, nil
	}
	if keys = args[1:2]; len(args) == 2 {
		return keys, 1, nil
	}
	switch second := args[0][1] | 0x20; args[0][0] | 0x20 {
	case 'h':
		element = args[2] // HSET key field value
	case 's':
		if second != 'e' { // SADD key member, but not SET
			element = args[2]
		}
	case 'z':
		element = args[len(args)-1] // ZADD key score member
	case 'm':
		if second == 's' { // MSET key value key value
			return args[1:], 2, nil
		}
		keys = args[1:] // MGET
	case 'e', 'f':
		if (second == 'v' || second == 'c') && len(args[2]) > 0 { // EVAL script numkeys key, FCALL
			keys = args[3:min(len(args), 3+int(args[2][0]-'0'))]
		}
	}
	return keys, 1, element
}

// each calls step with the keys of each shard in mask, with the shard's lock held.
func (p *Prefetcher) each(e *Engine, mask log.ShardSet, step func(*state.Keyspace, []prefetchKey)) {
	for m := mask; m != 0; m = m.Rest() {
		sh := e.shards[m.First()]
		sh.locked(func() { step(sh.ks, p.keys[sh.id]) })
	}
}
