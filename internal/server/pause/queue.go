package pause

import "slices"

// Request is a request that may have to wait. Its methods are called with a lock of this package
// held, so they must not block or call back. After Park, either Retry or Drop is called once.
type Request interface {
	// Client returns the id of the connection. A connection has at most one waiting request.
	Client() uint64
	// Park stops the connection from running further requests. Postpone calls it.
	Park()
	// Retry makes the connection's loop run the request again. Any goroutine may call it.
	Retry()
	// Drop says that the request will not run, because its connection has closed.
	Drop()
}

// queue has waiting requests, the oldest first.
type queue []Request

func (q *queue) add(r Request) {
	r.Park()
	*q = append(*q, r)
}

func (q *queue) retryAll() {
	for _, r := range *q {
		r.Retry()
	}
	*q = nil
}

func (q *queue) drop(client uint64) {
	if i := slices.IndexFunc(*q, func(r Request) bool { return r.Client() == client }); i >= 0 {
		(*q)[i].Drop()
		*q = slices.Delete(*q, i, i+1)
	}
}
