package beside

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
)

const (
	replyLimit = 10 * time.Second
	// copyRate is a cautious guess at the bytes of Redis's memory that a full copy moves in a second.
	copyRate = 50 << 20
	// sampleTime is how long the rate of Redis's writes is measured.
	sampleTime = 300 * time.Millisecond
	// sampleKeys is about how many keys of each database are searched for the types of modules.
	sampleKeys = 200
)

// Finding is something that could go wrong. Its text says how to mend it.
type Finding struct {
	Text string
	// Fatal says that following would fail, or would harm Redis.
	Fatal bool
}

// Check asks a Redis whether a server with the given settings can follow it. freeMemory is what
// this process may still use, or 0 if that is not known. Check starts no copy, and changes nothing.
func Check(ctx context.Context, redis client.Endpoint, cfg *config.Config, freeMemory int64) []Finding {
	conn, err := redis.Connect(ctx)
	if err != nil {
		return []Finding{{Fatal: true, Text: fmt.Sprintf("%v. Check the address and the login in the URL", err)}}
	}
	defer conn.Close()

	c := checker{conn: conn, cfg: cfg, user: cmp.Or(redis.User, "default")}
	if !c.greet() {
		return c.findings
	}
	c.checkReplication()
	c.checkModules()
	if redis.Password != "" && cfg.RequirePass == "" && len(cfg.Users) == 0 && cfg.ACLFile == "" {
		c.warn("Redis has a password, but kevy serves the same data without one: set --requirepass")
	}

	// The rest needs more permissions than replication does.
	if len(c.info) == 0 {
		c.warn("memory and the output buffer were not checked. For that, run in Redis: ACL SETUSER %s +info", c.user)
		return c.findings
	}
	c.checkSettings()
	c.checkMemory(freeMemory)
	c.checkOutputBuffer()
	return c.findings
}

// checker is one run of Check.
type checker struct {
	conn *client.Conn
	cfg  *config.Config
	user string

	info     client.Info // empty if INFO is forbidden
	major    int         // of Redis's version; 0 before Redis 6
	modules  []string
	findings []Finding
}

func (c *checker) fail(format string, args ...any) {
	c.findings = append(c.findings, Finding{Text: fmt.Sprintf(format, args...), Fatal: true})
}

func (c *checker) warn(format string, args ...any) {
	c.findings = append(c.findings, Finding{Text: fmt.Sprintf(format, args...)})
}

// list returns the elements of a command's reply, or nil after an error.
func (c *checker) list(args ...string) []any {
	reply, _ := c.conn.Do(replyLimit, args...)
	elements, _ := reply.([]any)
	return elements
}

// field returns the value that follows a name in a flat list of pairs, or the zero T.
func field[T any](pairs []any, name string) (value T) {
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i] == name {
			value, _ = pairs[i+1].(T)
		}
	}
	return value
}

func (c *checker) setting(name string) string {
	return field[string](c.list("CONFIG", "GET", name), name)
}

// refusedWith reports whether err is an error reply that begins with the given words.
func refusedWith(err error, words string) bool {
	reply, ok := errors.AsType[client.Error](err)
	return ok && strings.HasPrefix(string(reply), words)
}

// greet learns what kind of server this is. It reports whether further checks make sense.
func (c *checker) greet() bool {
	reply, err := c.conn.Do(replyLimit, "INFO")
	switch {
	case refusedWith(err, "NOAUTH"):
		c.fail("Redis wants a login. Put it into the URL, as in redis://:PASSWORD@HOST, or set KEVY_MASTERAUTH")
		return false
	case refusedWith(err, "DENIED"):
		c.fail("Redis is in protected mode, and serves only its own machine. Give it a password, or run kevy there")
		return false
	case err != nil && !errors.As(err, new(client.Error)):
		c.fail("the server does not answer as Redis does (%v). If it speaks TLS, begin the URL with rediss://", err)
		return false
	}
	c.info = client.ParseInfo(reply)

	// HELLO needs no permission.
	hello := c.list("HELLO", "2")
	major, _, _ := strings.Cut(field[string](hello, "version"), ".")
	c.major, _ = strconv.Atoi(major)
	for _, module := range field[[]any](hello, "modules") {
		pairs, _ := module.([]any)
		c.modules = append(c.modules, field[string](pairs, "name"))
	}

	switch mode := field[string](hello, "mode"); {
	case c.info["kevy_version"] != "":
		c.fail("this server is a kevy. Start its replica with kevy --replicaof HOST PORT")
		return false
	case mode == "sentinel":
		c.fail("this server is a Sentinel. Name the primary: SENTINEL GET-MASTER-ADDR-BY-NAME shows it")
		return false
	case mode == "cluster":
		c.warn("this is a node of a Redis Cluster: kevy gets only its slots, and can't write an undo into it")
	case field[string](hello, "role") == "replica":
		c.warn("this Redis is a replica: kevy undo --write-to works only while kevy follows the primary")
	}
	return true
}

// checkReplication tries the commands of a replica, in forms that start no copy.
func (c *checker) checkReplication() {
	// Redis 6 would answer an offset that is no number with a full copy. It refuses FAILOVER instead.
	psync := []string{"PSYNC", "?", "check"}
	if c.major < 7 {
		psync = append(psync, "FAILOVER")
	}

	var missing []string
	for _, args := range [][]string{{"PING"}, psync, {"REPLCONF", "capa", "eof"}} {
		_, err := c.conn.Do(replyLimit, args...)
		if refusedWith(err, "ERR unknown command") {
			c.fail("this server has no command %s, so it allows no replicas. Most managed services are like that. "+
				"Remove its rename-command, or ask the provider. kevy import can read an RDB file instead", args[0])
			return
		}
		if refusedWith(err, "NOPERM") {
			missing = append(missing, "+"+strings.ToLower(args[0]))
		}
	}
	if len(missing) > 0 {
		c.fail("the user lacks permissions of a replica. Run in Redis: ACL SETUSER %s %s", c.user, strings.Join(missing, " "))
	}
}

// checkModules looks for data that kevy does not have. A loaded module is not fatal by itself,
// because Redis 8 comes with several.
func (c *checker) checkModules() {
	const advice = "To follow all other data, add --replica-leave-out yes"
	if len(c.modules) == 0 || c.cfg.ReplicaLeaveOut {
		return
	}
	for _, db := range c.databases() {
		if key, typ := c.findModuleKey(db); typ != "" {
			c.fail("key %.60q of database %d has the type %s of a module, which kevy lacks. %s", key, db, typ, advice)
			return
		}
	}

	// Every Redis 8 has vectorset, and Valkey runs scripts with a module.
	added := slices.DeleteFunc(c.modules, func(name string) bool { return name == "vectorset" || name == "lua" })
	if len(added) > 0 {
		c.warn("Redis has the modules %s. kevy stops following at their first key. %s", strings.Join(added, ", "), advice)
	}
}

// databases returns the numbers of the databases that have keys.
func (c *checker) databases() (numbers []int) {
	for name := range c.info {
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
			numbers = append(numbers, db)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// findModuleKey returns a key from a sample whose type is that of a module. typ is "" if the sample
// has none, or if the user may not look.
func (c *checker) findModuleKey(db int) (key, typ string) {
	_, err := c.conn.Do(replyLimit, "SELECT", strconv.Itoa(db))
	page := c.list("SCAN", "0", "COUNT", strconv.Itoa(sampleKeys))
	if err != nil || len(page) != 2 {
		return "", ""
	}
	keys, _ := page[1].([]any)
	for _, element := range keys {
		key, _ = element.(string)
		c.conn.Queue([]byte("TYPE"), []byte(key))
	}

	// All replies are read, because further checks use the connection.
	err = c.conn.Flush(replyLimit)
	for i := 0; i < len(keys) && err == nil; i++ {
		var reply any
		reply, err = c.conn.Skip()
		name, _ := reply.(string)
		if typ == "" && !slices.Contains([]string{"none", "string", "list", "set", "zset", "hash", "stream"}, name) {
			key, typ = fmt.Sprint(keys[i]), name
		}
	}
	return key, typ
}

// checkSettings compares Redis's settings with kevy's.
func (c *checker) checkSettings() {
	if used := c.databases(); len(used) > 0 && int64(slices.Max(used)) >= c.cfg.Databases {
		c.fail("Redis has keys in database %d: add --databases %d", slices.Max(used), slices.Max(used)+1)
	}
	if n, _ := strconv.Atoi(c.setting("min-replicas-to-write")); n > 0 {
		c.warn("Redis will count kevy as one of the %d replicas of min-replicas-to-write, but Sentinel never "+
			"promotes kevy. So a write may be on no replica that can take over", n)
	}
}

// dataBytes returns about how much memory Redis's keys take.
func (c *checker) dataBytes() int64 {
	used, _ := c.info.Int("used_memory")
	for _, name := range []string{"used_memory_startup", "mem_replication_backlog", "mem_clients_normal"} {
		other, _ := c.info.Int(name)
		used -= other
	}
	return max(used, 0)
}

// checkMemory compares the data with the free memory. A later full copy, and the undo of a flush,
// each hold the keys a second time.
func (c *checker) checkMemory(free int64) {
	data := c.dataBytes()
	if free <= 0 || 2*data <= free {
		return
	}
	c.findings = append(c.findings, Finding{Fatal: data > free, Text: fmt.Sprintf(
		"Redis has %s of data, and kevy has %s of free memory. Give kevy %s: it holds the keys twice during a "+
			"later full resync or a large undo", megabytes(data), megabytes(free), megabytes(2*data))})
}

// checkOutputBuffer estimates what Redis must buffer for kevy during the full copy. Beyond its
// limit Redis drops the link, and forks again for each further attempt.
func (c *checker) checkOutputBuffer() {
	limit, ok := parseBufferLimit(c.setting("client-output-buffer-limit"))
	if !ok {
		c.warn("the limit of the output buffer can't be read, so the check assumes Redis's default")
		limit = bufferLimit{hard: 256 << 20, soft: 64 << 20, softSeconds: 60}
	}
	rate, exact := c.writeRate()
	seconds := 1 + c.dataBytes()/copyRate
	if !limit.overflows(rate, seconds) {
		return
	}
	c.findings = append(c.findings, Finding{Fatal: exact, Text: fmt.Sprintf(
		"the full resync may take %d s, in which Redis must buffer up to %s of writes. That exceeds its limit. "+
			"Run in Redis: CONFIG SET client-output-buffer-limit 'replica %s 0 0'",
		seconds, megabytes(rate*seconds), megabytes(max(4*rate*seconds, limit.hard, 256<<20)))})
}

// writeRate measures the bytes of Redis's replication stream in a second. A Redis without a backlog
// has no stream. Then all requests are counted, reads too, and exact is false.
func (c *checker) writeRate() (rate int64, exact bool) {
	exact = c.info["repl_backlog_active"] == "1"
	counter := "total_net_input_bytes"
	if exact {
		counter = "master_repl_offset"
	}
	read := func() int64 {
		reply, _ := c.conn.Do(replyLimit, "INFO")
		n, _ := client.ParseInfo(reply).Int(counter)
		return n
	}
	began, before := time.Now(), read()
	time.Sleep(sampleTime)
	return int64(float64(read()-before) / time.Since(began).Seconds()), exact
}

// bufferLimit is client-output-buffer-limit for replicas. A size of 0 means no limit.
type bufferLimit struct{ hard, soft, softSeconds int64 }

// parseBufferLimit reads a value such as "normal 0 0 0 slave 268435456 67108864 60 pubsub ...".
func parseBufferLimit(value string) (l bufferLimit, ok bool) {
	_, numbers, _ := strings.Cut(strings.Replace(value, "slave", "replica", 1), "replica")
	_, err := fmt.Sscan(numbers, &l.hard, &l.soft, &l.softSeconds)
	return l, err == nil
}

// overflows reports whether Redis drops a replica that reads nothing for some seconds.
func (l bufferLimit) overflows(rate, seconds int64) bool {
	overHard := l.hard > 0 && rate*seconds > l.hard
	overSoft := l.soft > 0 && rate*(seconds-l.softSeconds) > l.soft
	return rate > 0 && (overHard || overSoft)
}

// megabytes formats a size as Redis's settings take it, rounded up.
func megabytes(n int64) string { return fmt.Sprintf("%dmb", (n+1<<20-1)>>20) }
