package listen

import (
	"net"
	"net/http"
	"slices"
	"sync"
)

// The connections of an HTTP port need no login, and don't count towards maxclients. These limits
// keep them from using up the files and the memory of the store.
const (
	maxHTTPConns = 64
	maxIdle      = 16
	maxUploading = 8
)

// phase is what a connection does. A full port closes connections in this order.
type phase int

const (
	idle      phase = iota // between two requests
	waiting                // for its client
	uploading              // a large request
	served                 // its handler runs
)

// httpConns has the connections of a port. Beyond a limit the oldest one goes, so clients that
// never finish a request can't keep others out.
type httpConns struct {
	mu      sync.Mutex
	byPhase [served + 1][]net.Conn // oldest first
}

// changed is http.Server.ConnState.
func (h *httpConns) changed(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		h.add(c)
	case http.StateActive:
		h.move(c, waiting)
	case http.StateIdle:
		h.move(c, idle)
	default:
		h.mu.Lock()
		defer h.mu.Unlock()
		h.remove(c)
	}
}

func (h *httpConns) add(c net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	total := 0
	for _, list := range h.byPhase {
		total += len(list)
	}
	if total == maxHTTPConns {
		h.closeOldest(phase(slices.IndexFunc(h.byPhase[:], func(list []net.Conn) bool { return len(list) > 0 })))
	}
	h.byPhase[waiting] = append(h.byPhase[waiting], c)
}

func (h *httpConns) move(c net.Conn, to phase) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.remove(c) {
		return // it was closed for another one
	}
	h.byPhase[to] = append(h.byPhase[to], c)
	if n := len(h.byPhase[to]); (to == idle && n > maxIdle) || (to == uploading && n > maxUploading) {
		h.closeOldest(to)
	}
}

func (h *httpConns) remove(c net.Conn) (found bool) {
	for p, list := range h.byPhase {
		if i := slices.Index(list, c); i >= 0 {
			h.byPhase[p] = slices.Delete(list, i, i+1)
			return true
		}
	}
	return false
}

func (h *httpConns) closeOldest(p phase) {
	h.byPhase[p][0].Close()
	h.byPhase[p] = slices.Delete(h.byPhase[p], 0, 1)
}
