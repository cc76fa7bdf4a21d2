// Package primaryport serves primary-port, which leads to the primary on every node of a replica
// group. No request is parsed here, and none is sent twice.
//
// # The path of a connection
//
// The node that accepts a connection does the TLS handshake and applies its protected mode. If the
// node is the primary, its event loop takes the socket. Any other node becomes the connection's
// relay: it opens a link to the primary's cluster port, names the client's address, and copies
// bytes in both directions. The cluster port admits only administrators. The session on the primary
// starts logged out, like that of any new connection.
//
// # A change of the primary
//
// After a failover the relays close their connections, because nobody knows which commands have
// run. So does a relay that has not heard the primary for Options.Patience.
//
// In a planned handover the old primary knows which commands have run. It sends their replies. Then
// it returns the Session and the rest of the input to the node that has the client's socket. That
// node continues with the successor, and the client sees only a pause.
//
// # A client that has gone
//
// A client that gives up closes its connection, and may send newer commands through another node.
// From a failover time after the close, nothing of that connection may run, and no blocked command
// of it may take an element. The client's socket and its session are on two machines, so each place
// where input can wait has a rule:
//
//   - The primary ends the links of a relay that it has not heard for a failover time, and accepts
//     no new ones. That includes a time in which the primary itself has stood still.
//   - A relay that gives up resets its links. When a client hangs up, the rest of its input has
//     half a failover time to reach the primary.
//   - A node drops the input of a client that has hung up, if that input has waited: in a handover,
//     or for half a failover time for a primary or for a process that stood still.
//
// Otherwise a client that closes only its sending side gets its replies, as on the ordinary port.
// The last rule and the limit in the second one need Linux.
//
// # A node that stops
//
// A relay that stops can't keep its connections. It closes each one together with its next reply,
// and after all that the primary has run is answered. So a client that waits for each reply notices
// the end before it sends another command, and no client repeats a command that has run.
//
// # The link
//
// Both directions of a link are frames: a byte for the kind, the payload's length in four bytes
// (big endian), and the payload.
//
//	relay                       primary
//	hello (Client, in JSON) ->
//	                         <- accepted, or refused if it does not serve
//	data                   <->  data
//	end                    <->  end: the client has stopped sending; the session is over
//
// In a handover the primary sends "returned" in place of "end". The relay answers "end". The
// primary then sends all input that has not run as data, an "end", and a "hello" with the session.
//
// Nodes of different versions share links. They ignore the fields of a hello that they don't know.
package primaryport
