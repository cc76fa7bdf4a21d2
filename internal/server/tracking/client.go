package tracking

// Receiver is the connection of a client. Its methods are called with the table's lock held, on any
// goroutine. They must not block, and must not call the table.
type Receiver interface {
	// Invalidate tells the client to drop keys from its cache. keys is a RESP array that other
	// receivers share, or nil for all keys. redirected means that another client has cached the keys.
	Invalidate(keys []byte, redirected bool)
	// RedirectBroken tells the client that the target of its REDIRECT has disconnected.
	RedirectBroken(target uint64)
}

// Options are the options of CLIENT TRACKING ON, without the prefixes.
type Options struct {
	Redirect uint64 // id of the client that gets the invalidations, 0 for the client itself
	Bcast    bool   // track prefixes, and not the keys that the client reads
	OptIn    bool   // record only the reads after CLIENT CACHING YES
	OptOut   bool   // record all reads except those after CLIENT CACHING NO
	NoLoop   bool   // send no invalidations for the client's own writes
}

// State is what CLIENT TRACKINGINFO and CLIENT LIST show of a client. It is zero while tracking is
// off.
type State struct {
	Options
	On     bool
	Broken bool // the target of Redirect has disconnected
}

// Target returns where invalidations go, as Redis shows it: the id of another client, 0 for the
// client itself, and -1 if tracking is off.
func (s *State) Target() int64 {
	if !s.On {
		return -1
	}
	return int64(s.Redirect)
}

// prefixBytes is the approximate memory of a client's prefix, without its name.
const prefixBytes = 96

// Client is the tracking state of one connection. One goroutine at a time owns a client. Only the
// owner may call the client's methods, or pass the client to the table.
type Client struct {
	id uint64
	to Receiver

	// The owner changes these fields under the table's lock, so the owner reads them without it.
	// The exception is state.Broken, which any goroutine sets under the lock.
	state    State
	prefixes prefixSet
	memory   int

	caching bool // CLIENT CACHING was given for the next command or transaction
}

// NewClient returns a client with tracking off. id is the connection's CLIENT ID.
func NewClient(id uint64, to Receiver) Client { return Client{id: id, to: to} }

// On reports whether tracking is on.
func (c *Client) On() bool { return c.state.On }

// TracksReads reports whether tracking is on without BCAST.
func (c *Client) TracksReads() bool { return c.state.On && !c.state.Bcast }

// MayCache reports whether the client may cache the keys that its current command reads.
func (c *Client) MayCache() bool {
	switch {
	case !c.TracksReads():
		return false
	case c.state.OptIn:
		return c.caching
	case c.state.OptOut:
		return !c.caching
	}
	return true
}

// Caching reports whether CLIENT CACHING applies to the current command.
func (c *Client) Caching() bool { return c.caching }

// SetCaching begins or ends the effect of CLIENT CACHING: YES under OPTIN, or NO under OPTOUT.
func (c *Client) SetCaching(on bool) { c.caching = on }

// Prefixes returns the client's BCAST prefixes, sorted.
func (c *Client) Prefixes() []string { return c.prefixes.sorted() }

// Memory returns the approximate memory of the client's prefixes in bytes.
func (c *Client) Memory() int { return c.memory }

// Replies of CLIENT TRACKING, in Redis's words.
const (
	msgPrefix      = "ERR PREFIX option requires BCAST mode to be enabled"
	msgBcastSwitch = "ERR You can't switch BCAST mode on/off before disabling tracking for this client, " +
		"and then re-enabling it with a different mode."
	msgBcastOpt  = "ERR OPTIN and OPTOUT are not compatible with BCAST"
	msgOptBoth   = "ERR You can't specify both OPTIN mode and OPTOUT mode"
	msgOptSwitch = "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, " +
		"and then re-enabling it with a different mode."
	msgOverlap = "Prefixes for a single client must not overlap."
)

// check returns the error reply if the options contradict each other or the client's current mode.
func (c *Client) check(o Options, prefixes []string) (bad string) {
	switch {
	case !o.Bcast && len(prefixes) > 0:
		return msgPrefix
	case c.state.On && c.state.Bcast != o.Bcast:
		return msgBcastSwitch
	case o.Bcast && (o.OptIn || o.OptOut):
		return msgBcastOpt
	case o.OptIn && o.OptOut:
		return msgOptBoth
	case o.OptIn && c.state.OptOut || o.OptOut && c.state.OptIn:
		return msgOptSwitch
	}
	return c.checkOverlap(prefixes)
}

// checkOverlap returns the error reply if a new prefix overlaps with one of the client's, or with
// another new one. The client would then get a key twice. As in Redis, the reply names the first
// such prefix of the request.
func (c *Client) checkOverlap(prefixes []string) (bad string) {
	first, second := firstOverlap(prefixes)
	for i, p := range prefixes {
		if old, found := c.prefixes.overlapping(p); found {
			return "ERR Prefix '" + p + "' overlaps with an existing prefix '" + old + "'. " + msgOverlap
		}
		if i == first {
			return "ERR Prefix '" + p + "' overlaps with another provided prefix '" + prefixes[second] + "'. " + msgOverlap
		}
	}
	return ""
}
