package log

import "testing"

func TestShrinkCache(t *testing.T) {
	var d Dir
	fill := func() {
		for i := range cachedChunks {
			d.cache.put(chunkKey{chunk: i}, []byte("frames"))
			d.cache.matches.put(&chunkMatches{chunk: chunkKey{chunk: i}, bytes: matchCacheBytes / cachedChunks})
		}
	}
	want := func(when string, want int) {
		t.Helper()
		chunks := 0
		for i := range cachedChunks {
			if d.cache.get(chunkKey{chunk: i}) != nil {
				chunks++
			}
		}
		if matches := len(d.cache.matches.list); chunks != want || matches != want {
			t.Errorf("%s: %d chunks and %d lists of matches, want %d", when, chunks, matches, want)
		}
	}

	fill()
	d.ShrinkCache(true)
	want("after shrinking", cachedChunks/smallShare)
	fill()
	want("while small", cachedChunks/smallShare)
	d.ShrinkCache(false)
	fill()
	want("at full size again", cachedChunks)
}
