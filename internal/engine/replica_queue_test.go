package engine

import "testing"

func TestPartsOfAShardAreJoinedInOneBuffer(t *testing.T) {
	const shards, each, size = 2, 50, 1000
	var parts []PrimaryFrames
	for i := range shards * each {
		parts = append(parts, PrimaryFrames{Shard: i % shards, Raw: make([]byte, size)})
	}

	a := &Applier{shards: make([]shardQueue, shards)}
	buffers := make(map[*byte]int)
	for i := range parts {
		if err := a.enqueue(&parts[i], parts[i+1:]); err != nil {
			t.Fatal(err)
		}
		raw := a.shards[parts[i].Shard].queue[0].Raw
		buffers[&raw[0]] = cap(raw)
	}

	taken := 0
	for _, n := range buffers {
		taken += n
	}
	if most := shards * (size + each*size); taken > most { // the first part, and the whole run
		t.Errorf("%d buffers with %d bytes, want at most %d bytes", len(buffers), taken, most)
	}
}
