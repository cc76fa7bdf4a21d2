package command

// Flags are a command's properties, named and shown as in COMMAND INFO.
type Flags uint64

// The flags of Redis 7.2.
const (
	Write Flags = 1 << iota
	ReadOnly
	DenyOOM
	Admin
	PubSub
	NoScript
	Blocking
	Loading
	Stale
	SkipMonitor
	SkipSlowlog
	Asking
	Fast
	NoAuth
	MayReplicate
	Sentinel
	OnlySentinel
	NoMandatoryKeys
	Protected
	MovableKeys
	AllowBusy
	NoMulti
	NoAsyncLoading
	TouchesArbitraryKeys
	// Slow marks a command whose work grows with more than its arguments, such as KEYS, FEED.READ
	// or SAVE. An event loop gives such a command to a goroutine, unless Command.Work finds that
	// the request is quick. COMMAND INFO does not show this flag.
	Slow
)

// Scope says which shards are locked while a command is planned.
type Scope uint8

// The scopes.
const (
	ScopeKeys Scope = iota // the shards of the command's keys
	ScopeAll               // every shard
	ScopeNone              // none: not a data command
)

// Job is what one of kevy's own commands does to the whole store, without naming keys. Each job
// needs more than the command's ACL category.
type Job uint8

// The jobs.
const (
	NoJob    Job = iota
	Copies       // sends all keys to a replica
	Erases       // removes history
	Promotes     // makes a replica the primary
)

// Audit says whether the audit log has a command, and which of its arguments it shows.
type Audit uint8

// The kinds of audit.
const (
	NotAudited    Audit = iota
	AuditAll            // no argument is secret
	AuditSettings       // names of settings, and the values that are not secret
	AuditRules          // ACL rules, except for passwords
	AuditKeywords       // only keywords and times, because the others may have values of keys
)

// Secret says where the requests of a command can have a password. The slow log and MONITOR hide
// these arguments.
type Secret struct {
	From     int            // all arguments from this position on; 0: none
	After    map[string]int // so many arguments after each of these keywords, in lower case
	Settings bool           // the values of secret settings
}

// Command is one row of the table.
type Command struct {
	Name       string // lower-case; a subcommand is "client|id"
	Arity      int    // as in COMMAND: a negative number means "at least"
	Flags      Flags
	Scope      Scope
	Job        Job
	Audit      Audit
	Secret     *Secret
	Group      string // "string", "generic", ...; its documentation is in docs/GROUP.json
	Categories string // ACL categories, space-separated, without @
	Tips       []string
	KeySpecs   []KeySpec // where the keys are in a request
	// Sub are the subcommands of a container command.
	Sub []*Command

	// Plan is the planner of a data command. It runs while the shards are locked. Commands without
	// a planner touch no keys, and the server's session handles them (by ID).
	Plan func(*Ctx)
	// Work, if set, estimates how many elements a request of a Slow command handles. It must not
	// count as an access to a key. See Ctx.TakeTooLong.
	Work func(*Ctx) int64
	// Keys, if set, finds the positions of the request's keys when KeySpecs do not say enough. It
	// returns false for a request with a syntax error, which the planner will report.
	Keys func(args [][]byte, pos []int) ([]int, bool)
	// KeyFlags, if set, returns the flags of every key of this request. Commands whose key
	// specification says variable_flags need it.
	KeyFlags func(args [][]byte) []string
	// events are its keyspace notifications, where they are not those of its effects.
	events events

	// The table sets the rest.

	ID       int // the row's index in All(); handlers are registered by it
	FirstKey int // position of the first key in the request; 0: no key, or Keys finds them
	LastKey  int // position of the last key; a negative number counts from the end
	Step     int // distance between two keys

	parent  *Command // the container, for subcommands
	onlyKey int      // see Ctx.OnlyKey
	ends    nameEnds // of Name, if they tell it from all other text; else the zero value
}

// KeySpec is one entry of COMMAND INFO's key specifications.
type KeySpec struct {
	Flags      []string
	BeginIndex int
	LastKey    int // relative to begin, as Redis's find_keys range
	Step       int
	Limit      int
	// NumKeys says that find_keys is keynum: the first argument is the number of keys, and the keys
	// follow, Step words apart.
	NumKeys   bool
	Notes     string
	Keyword   string // find the keys after this word instead of at BeginIndex
	StartFrom int
	Unknown   bool // COMMAND shows this specification as unknown; GETKEYSANDFLAGS still finds the key after Keyword
}

// ArityOK reports whether a request may have n arguments, including the command's name.
func (c *Command) ArityOK(n int) bool {
	if c.Arity >= 0 {
		return n == c.Arity
	}
	return n >= -c.Arity
}
