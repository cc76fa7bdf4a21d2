// Package server connects clients to the engine. It has the sessions, the dispatch of requests,
// transactions, and the commands of the server itself: CLIENT, CONFIG, INFO, DEBUG and others.
//
// State that needs no session lives in other packages, such as role, stats, tracking, pause, memory
// and listen. They do not import this one. They call back into Server, which mostly turns that into
// a bit of Server.gate, or into a session through an interface of one or two methods.
//
// The packages in this folder:
//
//	acl          users and their permissions
//	audit        who changed settings, users, the role or history
//	erasure      which places still have erased values; whether a new history-max-age is safe
//	sharedusers  cluster-share-users: one set of users for all nodes
//	clientinfo   the lines and filters of CLIENT LIST and CLIENT KILL
//	infotext     formats the values of INFO and CLIENT LIST without allocations
//	diskwatch    reports a slow disk
//	pause        requests that wait without blocking their event loop
//	pubsub       channels and their subscribers
//	tracking     client-side caching: which clients may cache which keys
//	listen       ports that change at run time, TLS files, and the limit of open files
//	standin      answers -LOADING while the store loads
//	console      the page of console-port
//	nodeport     cluster-port: connections between nodes
//	primaryport  primary-port: leads to the primary from every node
//	sentinel     sentinel-port: tells clients who the primary is
//	role         whether the server is a primary or a replica; promotion and FAILOVER
//	memory       measures memory; maxmemory and maxmemory-clients
//	unread       disconnects clients that leave replies unread, when memory is short
//	stats        counters and latencies; the data of SLOWLOG, LATENCY, HOTKEYS and MONITOR
//	diagnose     the replies of SLOWLOG, COMMANDLOG, LATENCY, HOTKEYS and MEMORY
//	metrics      the Prometheus metrics, in one table
//
// # The path of a request
//
//	handler.Pipeline    request_dispatch.go  called by the event loop; prefetches the requests' keys
//	session.dispatch    request_dispatch.go  finds the command in the table
//	session.slowPath    request_admit.go     only if something may refuse or delay the request;
//	                                         session.stopped lists what does, in order
//	session.execute     request_dispatch.go  chooses one of these:
//	  runData           request_dispatch.go  a data command, at once on the loop
//	  runBlocking       request_block.go     a data command that may wait for a key, such as BLPOP
//	  writeDeferred     request_dispatch.go  a long reply or a large write, on a goroutine
//	  runSlow           request_dispatch.go  a data command that takes long, on a goroutine
//	  handle            request_dispatch.go  a command of the server: see request_register.go
//	handler.EndTurn     request_settle.go    lets the replies leave when their writes are safe
//
// # Files
//
// A file's prefix says what it is about. In reading order:
//
//	server, session, loop  what belongs to the server, to a client, and to an event loop
//	request_               the path of a request, from its arrival to its reply
//	cmd_                   commands of the server itself, such as CONFIG and MULTI
//	client_                CLIENT, and what clients get besides replies
//	script_                how scripts run alongside other commands
//	memory_                the settings of maxmemory and of encodings; what happens near the limit
//	repl_                  REPLICAOF, FAILOVER, WAIT, and the commands of replicas
//	group_                 the server as a node of a replica group
//	cluster_               the server as a node of a cluster: routing, moves of slots
//	info_                  INFO, and what the metrics and package diagnose get to see
//	net_                   what the ports serve, the console, protected mode
//
// # Ownership
//
//   - An event loop owns its sessions and its loop state (context, tickets, counts of the turn).
//   - The goroutine of a parked session owns its job, which has the reply and the ticket. It may
//     read the session. While it runs a transaction or a script, it also owns the session, and the
//     loop leaves the session alone (session.offLoop). It returns the reply with conn.Resume.
//   - Any goroutine may use session.pub and session.work, under their locks.
//
// # A turn
//
//  1. The loop runs the commands that have arrived. Data commands run at once under the shard
//     locks. A Slow one parks its connection and runs on a goroutine, unless it finds that its keys
//     are small. Each session has a ticket, which collects what its replies must wait for. It also
//     has spans: the places in the reply buffer of the replies that depend on frames that are not
//     safe yet, also those of reads.
//  2. EndTurn settles all tickets at once. Under appendfsync everysec and no, that writes the log,
//     and then the replies leave. Under always, the replies are withheld until the group commit is
//     done, and so are the messages that follow a write (cmd_publish.go).
//  3. If the log has failed, every reply in a span is replaced by MISCONF before anything leaves:
//     nothing is acknowledged or shown that did not reach the log. A write that a full disk has
//     only delayed gets no reply.
//
// In a replica group the replies are withheld until their round is committed. EndTurn also checks
// the primary's lease. If a commit fails, the connection is closed: see group_replies.go.
//
// # Access
//
// While every user may do everything, no command is checked. Otherwise a command is checked when it
// arrives, also if it is queued then. It is checked again at EXEC, and before a command that has
// waited runs. In a script, each call is checked. PAST commands are checked again after their waits
// (cmd_past_rights.go).
//
// FEED.FOLLOW, FEED.READ and FEED.SCAN need a rule that covers each PREFIX of the request, or all
// keys if it has none. A user who may not read all keys learns nothing about other keys: effects on
// several keys are reduced to the permitted ones. ALLDBS shows only the databases that the session
// may use (usableDBs).
//
// # Several loops
//
// Clients must see what they would see of one thread. Shard locks order the commands on keys, so
// these run in parallel. Scripts, the commands of operators, and transactions with such commands or
// with messages run alone (request_alone.go). The other loops wait for them as for a lock. A loop
// keeps that lock for the scripts of its whole turn, and gives it up before it writes the log.
//
// Package lockorder has the order of the locks of the server and the engine.
//
// # Scripts
//
// A script runs on its loop, on a stack of its own (script_routine.go). When it takes long it
// yields: its connection is parked, and a goroutine runs the rest. Event loops must not wait for
// locks that a script may hold for ever, so that script closes a gate (pause.Scripts). The loops
// then postpone commands, and still serve SCRIPT KILL.
//
// # Changes of roles
//
// Package role has the state machine. The server turns its restrictions into gate bits and a pause
// of writes (repl_role.go).
//
// A transaction whose commands need no shard, such as Sentinel's, runs off the loop, and changes
// the role at its place in the queue. If the transaction also has a command that needs a shard, the
// role changes after it, because the change takes the locks of all shards.
package server
