package sentinel

import (
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/pubsub"
)

// The table of the port's commands, and COMMAND, which shows it.

// row describes a command or a subcommand.
type row struct {
	arity int // the number of words; negative: at least so many
	run   func(s *session, args [][]byte)
	flags int
}

// The flags of a row.
const (
	noAuth      = 1 << iota // allowed before the login
	subscribers             // allowed on a RESP2 connection with subscriptions
	guarded                 // needs the permission for the server's command of the same name
	unlisted                // HELP leaves it out
)

// Why the port refuses commands of a real Sentinel.
const (
	ofGroup  = "the replica group watches its nodes itself. Use the cluster-* settings and kevy cluster"
	ofServer = "send it to the server's port"
	useless  = "the port has no data commands"
)

// commands has the rows by their names in lower case. A command without run needs a subcommand.
var commands = map[string]row{
	"auth":         {-2, (*session).auth, noAuth},
	"hello":        {-1, (*session).hello, noAuth},
	"ping":         {-1, (*session).ping, subscribers},
	"role":         {1, (*session).role, 0},
	"info":         {-1, (*session).infoCommand, 0},
	"publish":      {3, (*session).publish, 0},
	"shutdown":     {-1, refuse(ofServer), unlisted},
	"subscribe":    {-2, subscribe(pubsub.Channel, "subscribe"), subscribers},
	"psubscribe":   {-2, subscribe(pubsub.Pattern, "psubscribe"), subscribers},
	"unsubscribe":  {-1, unsubscribe(pubsub.Channel, "unsubscribe"), subscribers},
	"punsubscribe": {-1, unsubscribe(pubsub.Pattern, "punsubscribe"), subscribers},

	"acl":         {arity: -2},
	"acl|cat":     {-2, func(s *session, args [][]byte) { acl.Cat(s.w, args) }, 0},
	"acl|deluser": {-3, refuse(ofServer), unlisted},
	"acl|dryrun":  {-4, func(s *session, args [][]byte) { s.opts.Server.Users().DryRun(s.w, args) }, guarded},
	"acl|genpass": {-2, func(s *session, args [][]byte) { acl.GenPass(s.w, args) }, 0},
	"acl|getuser": {3, func(s *session, args [][]byte) { s.opts.Server.Users().GetUser(s.w, args) }, guarded},
	"acl|help":    {2, (*session).help, 0},
	"acl|list":    {2, users(func(u *acl.User) string { return "user " + u.Name + " " + u.String() }), guarded},
	"acl|load":    {2, refuse(ofServer), unlisted},
	"acl|log":     {-2, refuse(ofServer), unlisted},
	"acl|save":    {2, refuse(ofServer), unlisted},
	"acl|setuser": {-3, refuse(ofServer), unlisted},
	"acl|users":   {2, users(func(u *acl.User) string { return u.Name }), guarded},
	"acl|whoami":  {2, func(s *session, _ [][]byte) { s.w.BulkString(s.account.User().Name) }, 0},

	"client":              {arity: -2},
	"client|caching":      {3, toggle("yes", "no"), 0},
	"client|getname":      {2, (*session).getName, 0},
	"client|getredir":     {2, func(s *session, _ [][]byte) { s.w.Int(-1) }, 0},
	"client|help":         {2, (*session).help, 0},
	"client|id":           {2, (*session).clientID, 0},
	"client|info":         {2, (*session).clientInfo, 0},
	"client|kill":         {-3, (*session).clientKill, guarded},
	"client|list":         {-2, (*session).clientList, guarded},
	"client|no-evict":     {3, toggle("on", "off"), 0},
	"client|pause":        {-3, refuse(useless), unlisted},
	"client|reply":        {3, refuse(useless), unlisted},
	"client|setinfo":      {4, (*session).setInfo, 0},
	"client|setname":      {3, (*session).setName, 0},
	"client|tracking":     {-3, toggle("on", "off"), 0},
	"client|trackinginfo": {2, refuse(useless), unlisted},
	"client|unblock":      {-3, refuse(useless), unlisted},
	"client|unpause":      {2, refuse(useless), unlisted},

	"command":                 {-1, (*session).commandInfo, 0},
	"command|count":           {2, func(s *session, _ [][]byte) { s.w.Int(int64(len(s.catalog.top))) }, 0},
	"command|docs":            {-2, (*session).commandDocs, 0},
	"command|getkeys":         {-3, (*session).commandKeys, 0},
	"command|getkeysandflags": {-3, (*session).commandKeys, 0},
	"command|help":            {2, (*session).help, 0},
	"command|info":            {-2, (*session).commandInfo, 0},
	"command|list":            {-2, (*session).commandList, 0},

	// The names with "primary" are those of Valkey.
	"sentinel":                          {arity: -2},
	"sentinel|ckquorum":                 {3, named(writeQuorum), 0},
	"sentinel|config":                   {-4, (*session).config, 0},
	"sentinel|debug":                    {-2, refuse(ofGroup), unlisted},
	"sentinel|failover":                 {-3, (*session).failover, 0},
	"sentinel|flushconfig":              {2, (*session).flushConfig, 0},
	"sentinel|get-master-addr-by-name":  {3, (*session).masterAddr, 0},
	"sentinel|get-primary-addr-by-name": {3, (*session).masterAddr, 0},
	"sentinel|help":                     {2, (*session).sentinelHelp, 0},
	"sentinel|info-cache":               {-3, (*session).infoCache, 0},
	"sentinel|is-master-down-by-addr":   {6, (*session).isMasterDown, 0},
	"sentinel|is-primary-down-by-addr":  {6, (*session).isMasterDown, 0},
	"sentinel|master":                   {3, named((*view).writeMaster), 0},
	"sentinel|masters":                  {2, (*session).masters, 0},
	"sentinel|monitor":                  {6, refuse(ofGroup), unlisted},
	"sentinel|myid":                     {2, (*session).myID, 0},
	"sentinel|pending-scripts":          {2, func(s *session, _ [][]byte) { s.w.Array(0) }, 0},
	"sentinel|primaries":                {2, (*session).masters, 0},
	"sentinel|primary":                  {3, named((*view).writeMaster), 0},
	"sentinel|remove":                   {3, refuse(ofGroup), unlisted},
	"sentinel|replicas":                 {3, named(writeReplicas), 0},
	"sentinel|reset":                    {3, (*session).reset, 0},
	"sentinel|sentinels":                {3, named(writeSentinels), 0},
	"sentinel|set":                      {-5, refuse(ofGroup), unlisted},
	"sentinel|simulate-failure":         {-3, refuse(ofGroup), unlisted},
	"sentinel|slaves":                   {3, named(writeReplicas), 0},
}

// refuse returns the handler of a command that only a real Sentinel runs.
func refuse(why string) func(*session, [][]byte) {
	return func(s *session, _ [][]byte) {
		name := ascii.Upper(strings.Replace(s.info.Cmd.Name, "|", " ", 1))
		s.w.Error("ERR " + name + " is not supported on the Sentinel port: " + why)
	}
}

// catalog has the port's commands in the form that COMMAND and ACL rules need.
type catalog struct {
	top    []*command.Command            // without subcommands, sorted
	all    []*command.Command            // sorted
	byName map[string]*command.Command   // the same
	listed map[string][]*command.Command // the subcommands for HELP, by container
}

// newCatalog describes a command as the server does, if the server has it too.
func newCatalog() catalog {
	c := catalog{byName: make(map[string]*command.Command), listed: make(map[string][]*command.Command)}
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		cmd := &command.Command{
			Name: name, Arity: commands[name].arity, Flags: command.Admin, Group: "sentinel",
			Categories: "admin slow dangerous",
		}
		if shared := ofTheServer(name); shared != nil {
			*cmd = *shared
			cmd.Sub = nil
		}

		// A container sorts before its subcommands.
		c.all, c.byName[name] = append(c.all, cmd), cmd
		if container, _, isSub := strings.Cut(name, "|"); isSub {
			c.byName[container].Sub = append(c.byName[container].Sub, cmd)
			if commands[name].flags&unlisted == 0 {
				c.listed[container] = append(c.listed[container], cmd)
			}
		} else {
			c.top = append(c.top, cmd)
		}
	}
	return c
}

// ofTheServer returns the server's command with a name such as "client|list", or nil.
func ofTheServer(name string) *command.Command {
	all := command.All()
	if i := slices.IndexFunc(all, func(c *command.Command) bool { return c.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// find returns the commands with these names, and nil for each unknown name. No names means all.
func (c *catalog) find(names [][]byte) (found []*command.Command) {
	if len(names) == 0 {
		return slices.Clone(c.top)
	}
	for _, name := range names {
		found = append(found, c.byName[ascii.Lower(name)])
	}
	return found
}

// commandInfo is COMMAND, and COMMAND INFO [name ...].
func (s *session) commandInfo(args [][]byte) {
	found := s.catalog.find(args[min(2, len(args)):])
	s.w.Array(len(found))
	for _, cmd := range found {
		command.WriteInfo(s.w, cmd)
	}
}

// commandDocs is COMMAND DOCS [name ...].
func (s *session) commandDocs(args [][]byte) {
	found := slices.DeleteFunc(s.catalog.find(args[2:]), func(c *command.Command) bool { return c == nil })
	s.w.Map(len(found))
	for _, cmd := range found {
		s.w.BulkString(cmd.Name)
		command.WriteDocs(s.w, cmd)
	}
}

// commandKeys is COMMAND GETKEYS and COMMAND GETKEYSANDFLAGS.
func (s *session) commandKeys(args [][]byte) {
	if s.catalog.find(args[2:3])[0] == nil {
		s.w.Error("ERR Invalid command specified")
		return
	}
	s.w.Error("ERR The command has no key arguments")
}

// commandList is COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern].
func (s *session) commandList(args [][]byte) {
	filters := len(args) == 5 && is(args[2], "filterby")
	var keep func(*command.Command) bool
	switch {
	case len(args) == 2:
		keep = func(*command.Command) bool { return true }
	case filters && is(args[3], "module"):
		keep = func(*command.Command) bool { return false }
	case filters && is(args[3], "aclcat"):
		keep = func(c *command.Command) bool { return c.HasCategory(ascii.Lower(args[4])) }
	case filters && is(args[3], "pattern"):
		keep = func(c *command.Command) bool { return command.MatchFold(args[4], []byte(c.Name)) }
	default:
		s.w.Error(msgSyntax)
		return
	}

	found := slices.DeleteFunc(slices.Clone(s.catalog.all), func(c *command.Command) bool { return !keep(c) })
	s.w.Array(len(found))
	for _, cmd := range found {
		s.w.BulkString(cmd.Name)
	}
}
