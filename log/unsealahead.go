package log

import "sync"

// aheadReader reads a sealed segment in order, and decodes the next chunk on another CPU while its
// caller works on the current one. Decoding is about half of the work of a start from a compressed
// log. Not safe for concurrent use.
type aheadReader struct {
	view  *sealedView
	slots [2]aheadSlot // for the even chunks and the odd ones
}

type aheadSlot struct {
	memory   chunkMemory
	reader   chunkReader
	begun    int // the chunk whose decoding has begun last; -1: none
	decoding sync.WaitGroup
}

// open places the reader on another segment, and keeps its memory.
func (r *aheadReader) open(v *sealedView) {
	r.wait()
	r.view = v
	for i := range r.slots {
		s := &r.slots[i]
		s.reader, s.begun = chunkReader{view: v, memory: &s.memory}, -1
	}
}

// wait returns when the reader no longer uses the segment's file.
func (r *aheadReader) wait() {
	for i := range r.slots {
		r.slots[i].decoding.Wait()
	}
}

// ReadAt implements io.ReaderAt, as sealedView does.
func (r *aheadReader) ReadAt(p []byte, pos int64) (int, error) {
	return r.view.readChunks(p, pos, r.chunk)
}

func (r *aheadReader) chunk(i int) ([]byte, error) {
	current, next := &r.slots[i%2], &r.slots[(i+1)%2]
	if next.begun != i+1 && i+1 < len(r.view.index.chunks) {
		next.decoding.Wait()
		next.begun = i + 1
		// A chunk that fails here is decoded again when its turn comes, which reports the error.
		next.decoding.Go(func() { _, _ = next.reader.chunk(i + 1) })
	}
	current.decoding.Wait()
	return current.reader.chunk(i)
}
