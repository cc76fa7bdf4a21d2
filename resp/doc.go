// Package resp implements the Redis protocol: a request parser with limits, replies in RESP2 and
// RESP3, and the event loops that serve connections. It knows nothing of commands.
//
// # What programs use
//
// A program that embeds kevy or connects to it needs nothing from this package, which has no
// client. A program that serves the protocol itself uses these names:
//
//   - [NewServer] and [Config] make a [Server], which passes each request to a [Handler].
//   - [Conn] is a connection, and [Writer] builds its replies.
//   - [NewReader] makes a parser of requests for bytes from any other source.
//
// The other interfaces and the buffer functions are exported for kevy's own server.
//
// # Turns
//
// A loop works in turns. In each turn it does these steps:
//
//  1. Run the commands of all connections that have input.
//  2. Run the tasks that other goroutines have posted. Many of them take several turns.
//  3. Call Handler.EndTurn.
//  4. Send all replies.
//
// Each connection may use only a limited part of a turn, so that a long pipeline does not delay the
// others. Nothing in a turn waits: a command that must wait parks its connection, and EndTurn
// withholds the replies that may not be sent yet. Each connection is owned by its loop. Other
// goroutines reach a connection only by tasks in the loop's mailbox (Resume, Release, Post, Close).
//
// A Handler gets one request at a time. A Pipeliner gets the requests that have arrived together.
//
// Two backends move the bytes and share everything else: event loops over epoll, and a pair of
// goroutines for each connection. The backend with goroutines serves systems without epoll. It
// also does the handshake of TLS; an event loop then takes the connection over (tls.go).
//
// A socket can change hands between two requests: Conn.Detach takes it from the server with the
// input that has not run, and Server.Adopt gives one to the server.
//
// # Why this package has its own loops
//
// The change log is written once for each turn, for all connections together, and the replies leave
// after that. This needs a hook at the end of a turn, which event loop libraries do not offer.
//
// # Limits on output
//
// The limits of a class of clients are shared by its connections, so a change also applies to
// existing ones (OutputBounds). The limits are checked before the replies of a turn are sent. If a
// connection's replies exceed a limit, the connection is closed without these replies. A connection
// beyond its soft limit has a timer, so no loop needs a periodic check.
//
// # Why the loops are as they are
//
// Each loop costs CPU for every command, because with more loops each finds fewer connections ready
// at a time. If clients use the same two CPUs, one loop therefore handles more commands than two.
// So there is one loop for two CPUs by default.
//
// For clients that send one command at a time, edge-triggered epoll costs less CPU than
// level-triggered. It also costs less to yield to other goroutines every few milliseconds
// (see pace), and to wait in epoll at once instead of first asking what is ready. Shorter turns
// make GET cheaper and SET more expensive, so only the size of its replies ends a turn early
// (ShortTurner). io_uring costs the kernel as much as epoll with recvfrom and sendto. Nothing is
// allocated in the steady state, so the settings of the garbage collector do not matter here.
// BenchmarkEcho serves a handler that does next to nothing, to measure changes.
//
// An event loop encrypts by itself, with crypto/tls on a connection that never waits. So TLS
// clients share turns and log writes, which halves their CPU time against a goroutine for each
// client.
package resp
