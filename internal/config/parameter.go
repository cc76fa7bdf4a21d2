package config

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// parameters says what becomes of the parameters of Redis and Valkey that kevy does not obey, in a
// redis.conf and on the command line. Each group has one reason. A name may be followed by the
// value that kevy has anyway. Without one this is the default in the table of settings.
//
// A parameter that refuses stops the start, because the user relies on it. Its reason says what to
// do. The others are named once in the log.
var parameters = []struct {
	refuse bool
	reason string
	names  string
}{
	{
		refuse: true,
		reason: "kevy loads no modules: remove the line",
		names:  "loadmodule",
	},
	{
		refuse: true,
		reason: "kevy is no Sentinel: run the one of Redis or Valkey, which works with kevy",
		names:  "sentinel",
	},
	{
		refuse: true,
		reason: "kevy chooses the ciphers itself, only safe ones: remove the line",
		names:  "tls-ciphers tls-ciphersuites",
	},
	{
		refuse: true,
		reason: "kevy reads keys without a password: write one with openssl pkey, and remove the line",
		names:  "tls-key-file-pass tls-client-key-file-pass",
	},
	{
		refuse: true,
		reason: "kevy shows the certificate of tls-cert-file to its primary too: remove the line",
		names:  "tls-client-cert-file tls-client-key-file",
	},
	{
		refuse: true,
		reason: "kevy takes no user from a certificate: remove the line, and let the clients log in",
		names:  "tls-auth-clients-user=off",
	},
	{
		refuse: true,
		reason: "kevy does not set the socket's group: remove the line, and put the socket into a directory of that " +
			"group with the setgid bit",
		names: "unixsocketgroup",
	},
	{
		refuse: true,
		reason: "kevy would start without that file's data: use kevy import, and remove the line",
		names:  "preload-file",
	},
	{
		refuse: true,
		reason: "kevy checks the CA of another server, but not its name: give the servers a CA of their own, and " +
			"remove the line",
		names: "tls-expected-peer-name",
	},
	{
		reason: "kevy has no command BACKUP: archive-url keeps a continuous backup",
		names:  "backupdirname=backupdir backup-sealed-ttl=0",
	},
	{
		reason: renamesCommand,
		names:  "rename-command",
	},
	{
		reason: "kevy always keeps a log of its own, and only import-on-start reads AOF or RDB files",
		names: "appendonly appendfilename appenddirname rdbchecksum no-appendfsync-on-rewrite " +
			"aof-load-truncated aof-use-rdb-preamble aof-timestamp-enabled aof-rewrite-incremental-fsync " +
			"aof-disable-auto-gc rdb-save-incremental-fsync rdb-del-sync-files rdb-key-save-delay key-load-delay " +
			"loading-process-events-interval-bytes aof-load-corrupt-tail-max-size=0 rdb-version-check=strict",
	},
	{
		reason: "kevy writes its log to stderr or the file that logfile names",
		names: "syslog-enabled syslog-ident syslog-facility log-format=legacy " +
			"log-timestamp-format=legacy hide-user-data-from-log",
	},
	{
		reason: "kevy tells systemd by itself when it is ready",
		names:  "supervised",
	},
	{
		reason: "the setting loops says how many threads serve connections",
		names: "io-threads io-threads-do-reads prefetch-batch-max-size=16 lookahead=16 " +
			"max-new-connections-per-cycle=10 max-new-tls-connections-per-cycle=1",
	},
	{
		reason: "it concerns the process of Redis",
		names: "always-show-logo set-proc-title proc-title-template disable-thp socket-mark-id server-cpulist " +
			"bio-cpulist aof-rewrite-cpulist bgsave-cpulist crash-log-enabled crash-memcheck-enabled " +
			"oom-score-adj oom-score-adj-values ignore-warnings use-exit-on-panic watchdog-period",
	},
	{
		reason: "kevy has nothing that it would allow",
		names:  "enable-protected-configs enable-module-command",
	},
	{
		reason: "SORT ... ALPHA compares bytes",
		names:  "locale-collate",
	},
	{
		reason: "kevy always defragments, without jemalloc",
		names: "activedefrag active-defrag-ignore-bytes active-defrag-threshold-lower active-defrag-threshold-upper " +
			"active-defrag-cycle-min active-defrag-cycle-max active-defrag-cycle-us=500 " +
			"active-defrag-max-scan-fields jemalloc-bg-thread",
	},
	{
		reason: "kevy removes keys when they expire, and frees nothing large in one step",
		names: "active-expire-effort hz dynamic-hz activerehashing lazyfree-lazy-eviction lazyfree-lazy-expire " +
			"lazyfree-lazy-server-del lazyfree-lazy-user-del lazyfree-lazy-user-flush",
	},
	{
		reason: "kevy stores values in another way",
		names: "list-compress-depth stream-node-max-bytes sanitize-dump-payload list-max-ziplist-entries " +
			"list-max-ziplist-value array-slice-size=4096 array-sparse-kmax=10 array-sparse-kmin=5 hash-seed " +
			"key-memory-histograms=no vset-force-single-threaded-execution=no hash-min-template-entries=0 " +
			"hash-max-template-entries=0 hash-rdb-load-min-template-entries=0 hash-rdb-load-max-template-entries=0 " +
			"hash-rdb-load-template-disassembly-threshold=0",
	},
	{
		reason: "scripts are always replicated by their effects",
		names:  "lua-replicate-commands=yes",
	},
	{
		reason: "scripts never get getfenv, setfenv or newproxy",
		names:  "lua-enable-deprecated-api=no lua-enable-insecure-api=no",
	},
	{
		reason: "a replica's log is that of its primary, and replicas continue from their logs",
		names: "replica-read-only replica-lazy-flush replica-ignore-maxmemory replica-ignore-disk-write-errors " +
			"repl-disable-tcp-nodelay repl-diskless-sync repl-diskless-sync-delay " +
			"repl-diskless-sync-max-replicas repl-diskless-load repl-ping-replica-period " +
			"propagation-error-behavior dual-channel-replication-enabled=no replica-full-sync-buffer-limit=0 " +
			"repl-mptcp=no mptcp=no repl-rdb-channel=yes repl-compression=0 repl-compression-max-latency=100",
	},
	{
		reason: "a cluster of kevy keeps its state in etcd, and has no cluster bus",
		names: "cluster-config-file cluster-port cluster-require-full-coverage cluster-replica-no-failover " +
			"cluster-allow-reads-when-down cluster-allow-pubsubshard-when-down cluster-allow-replica-migration " +
			"cluster-replica-validity-factor cluster-migration-barrier cluster-node-timeout " +
			"cluster-ping-interval cluster-announce-ip cluster-announce-hostname cluster-announce-human-nodename " +
			"cluster-announce-port cluster-announce-tls-port cluster-announce-bus-port " +
			"cluster-link-sendbuf-limit cluster-preferred-endpoint-type cluster-announce-client-ipv4 " +
			"cluster-announce-client-ipv6 cluster-announce-client-port=0 cluster-announce-client-tls-port=0 " +
			"cluster-blacklist-ttl=60 cluster-compatibility-sample-ratio=0 cluster-config-save-behavior=sync " +
			"cluster-databases=1 cluster-manual-failover-timeout=5000 " +
			"cluster-slot-migration-handoff-max-lag-bytes=1048576 cluster-slot-migration-log-max-len=1000 " +
			"cluster-slot-migration-write-pause-timeout=10000 cluster-slot-stats-enabled=no availability-zone " +
			"slot-migration-max-failover-repl-bytes=0",
	},
	{
		reason: "Go's TLS library decides it; CONFIG SET tls-cert-file reads new certificates",
		names: "tls-dh-params-file tls-prefer-server-ciphers tls-session-caching tls-session-cache-size " +
			"tls-session-cache-timeout tls-auto-reload-interval=0",
	},
	{
		reason: "kevy does not have what it adjusts",
		names: "extended-redis-compatibility=no import-mode=no rdma-bind rdma-completion-vector=-1 rdma-port=0 " +
			"rdma-rx-size=1048576 slowlog-entry-max-argc=32 slowlog-entry-max-string-len=128",
	},
}

// renamesCommand stands for the only parameter that has an effect and is no setting. Its values are
// in Config.Renames.
const renamesCommand = "a command gets another name, or none"

// synonyms are names in Valkey of settings that kevy has under the names of Redis.
var synonyms = map[string]string{
	"primaryauth": "masterauth",
	"primaryuser": "masteruser",
}

// parameter is a row of the table parameters for one name.
type parameter struct {
	name   string
	same   string // the value that kevy has anyway
	reason string
	refuse bool

	unknown bool // the table lacks the name: see newerParameter
}

// parametersByName has the table by name. All names have dashes.
var parametersByName = sync.OnceValue(func() map[string]*parameter {
	byDefault := Default()
	out := make(map[string]*parameter)
	for _, group := range parameters {
		for entry := range strings.FieldsSeq(group.names) {
			name, same, _ := strings.Cut(entry, "=")
			k, ok := Lookup(name)
			if ok && !k.Compat && !k.Fixed && !actsInGroup(name) {
				continue // a setting that has an effect
			}
			if ok {
				same = byDefault.text(k)
			}
			out[name] = &parameter{name: name, same: same, reason: group.reason, refuse: group.refuse}
		}
	}
	return out
})

// parameterOf returns the parameter for which a value was given, or nil if it is a setting that has
// an effect.
func (g given) parameterOf() *parameter {
	if g.key != nil {
		return parametersByName()[g.key.Name]
	}
	return g.parameter
}

// Ignored is a group of parameters that were given but have no effect, for one reason.
type Ignored struct {
	Reason string
	Given  []string // where each was given, with its name
}

// judge finds the parameters that have no effect, and those that ask for what kevy can't do. The
// last value of a parameter counts.
func judge(all []given) (ignored []Ignored, refused []error) {
	byDefault := Default()
	last := make(map[*parameter]int)
	for i, g := range all {
		if p := g.parameterOf(); p != nil {
			last[p] = i
		}
	}

	for i, g := range all {
		p := g.parameterOf()
		switch {
		case p == nil || strings.EqualFold(g.text, p.same) || g.key != nil && byDefault.has(g.key, g.text):
		case p.reason == renamesCommand:
		case last[p] != i && p.name != "loadmodule": // these add up
		case p.name == "supervised" && (strings.EqualFold(g.text, "systemd") || strings.EqualFold(g.text, "auto")):
		case p.refuse:
			refused = append(refused, fmt.Errorf("%s: %s", g.where, p.reason))
		default:
			at := slices.IndexFunc(ignored, func(o Ignored) bool { return o.Reason == p.reason })
			if at < 0 {
				at = len(ignored)
				ignored = append(ignored, Ignored{Reason: p.reason})
			}
			ignored[at].Given = append(ignored[at].Given, g.where)
		}
	}
	return ignored, refused
}

// supervised reports whether another process watches the server, which then stays in the
// foreground, as in Redis. supervised auto means: if that process has said so in the environment.
func supervised(all []given, environ []string) bool {
	how := ""
	for _, g := range all {
		if p := g.parameterOf(); p != nil && p.name == "supervised" {
			how = strings.ToLower(g.text)
		}
	}
	return how == "systemd" || how == "upstart" || how == "auto" && slices.ContainsFunc(environ, func(v string) bool {
		return strings.HasPrefix(v, "NOTIFY_SOCKET=") || strings.HasPrefix(v, "UPSTART_JOB=")
	})
}

// Rename is a line rename-command.
type Rename struct {
	Name, To string // To is empty if the command gets no name
	Where    string // for messages
}

// readRenames reads the lines rename-command.
func (c *Config) readRenames(all []given) error {
	for _, g := range all {
		if p := g.parameterOf(); p == nil || p.reason != renamesCommand {
			continue
		}
		name, to, two := strings.Cut(g.text, " ")
		if !two || name == "" || strings.Contains(to, " ") {
			return fmt.Errorf("%s takes the name of a command, and its new name or \"\" (given: %q)", g.where, g.text)
		}
		if to == `""` { // --rename-command 'FLUSHALL ""' is one argument, whose quotes no shell removes
			to = ""
		}
		c.Renames = append(c.Renames, Rename{name, to, g.where})
	}
	return nil
}
