package replgroup

// Identity is what a node remembers of itself over restarts. All methods are safe for concurrent
// use. Those that return an error have made their change durable if they return nil.
// Member and Term do not wait for the disk.
type Identity interface {
	// Member returns the node's id and its present incarnation.
	Member() Member
	// Renew begins a new incarnation.
	Renew() error
	// Term returns the newest term that the node has followed or led. It is zero in a node that
	// has never been part of a group.
	Term() Term
	// Remember records a term, before the node follows or leads it.
	Remember(Term) error
}
