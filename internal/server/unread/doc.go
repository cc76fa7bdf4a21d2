// Package unread keeps clients that leave replies unread from getting the server killed.
//
// Such a client holds memory in two places: a few megabytes in its socket, and the rest in the
// server's queue. No call reports that a socket is filling up, and a hundred subscribers can fill
// theirs in a tenth of a second. So the event loops count what they reply. Whenever that could have
// taken a quarter of the spare memory, the loop that notices measures the sockets and the memory.
// Far from the limit that is rare.
//
// Once no memory is spare, the clients that have stopped reading are disconnected, the largest
// first. Clients that still read follow only if they fall further behind while half of the reserve
// is in use too. All clients together may always hold a little, because disconnecting them does not
// help a server that is short of memory for another reason.
package unread
