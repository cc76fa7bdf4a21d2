// Package activity says what has happened in a span of time, with the unusual first. Each row comes
// with the undo that selects it. It serves PAST.ACTIVITY, kevy history and the console.
//
// # Words
//
//	kind    a command's family, a database, and the key up to its first colon
//	event   a flush, a swap, a full copy or evictions; always unusual
//	bucket  a second, or more in a span of over 19 minutes
//	burst   a time in which a kind is new, or far above its usual rate
//	group   changes that become one row
//
// # How it works
//
//  1. count.go reads the span and the 15 minutes before it. It counts each kind by bucket and by
//     host. It ignores ports, because many applications open a connection for each request.
//  2. burst.go finds the bursts in these counts.
//  3. blame.go reads the seconds around the bursts again, now by connection. It picks the fewest
//     writers without whom the rate would have been usual.
//  4. events.go joins the events that belong together, such as the flushes of a test suite.
//  5. rows.go sorts the groups, and selection.go spells their undos.
//
// Both readings count the log's summaries in place of frames where they can (summaries.go).
//
// Every table has a limit, so memory does not grow with the log. Beyond a limit, changes are
// counted under the prefix "*", without their port, or without their writer.
package activity
