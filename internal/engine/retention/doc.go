// Package retention decides what a data directory or an archive keeps. It does no I/O and has no
// clock: facts go in, and a [Plan] comes out.
//
// # Holds and limits
//
// History must begin at a snapshot set. A [Hold] asks for a set, or for a set and all log after it.
// A [Limit] forbids sets, and breaks the holds up to some [Firmness]. A broken hold on the log
// moves on to the next set that the limits allow. What no hold asks for goes.
//
//	firmness  holds                                 weakest limit that breaks them
//	Wanted    history-keep-time                     the default size
//	Exempt    the state before a flush              a chosen size; too many generations
//	Named     log-keep-time and -bytes; moments     a disk that runs short
//	Firm      snapshot-keep; a copy base; an audit  a full disk; erasure
//	vital     the set that the next start loads     none
//
// # Steps
//
// When history is too large, it begins at a later set. So these later sets, the steps, are paid for
// before the oldest log. Otherwise they would go just before they are needed, and nearly all
// history with them. The plan also says after how much log the next step must be taken.
//
// The limit counts the log up to the newest set, and the sets that no setting names. The newest set
// and the log after it are needed for the next start anyway.
//
// # Moments
//
// A moment is a set that stays after its log has gone. The keep time is divided into periods, and
// the first set of each period stays. The periods are counted from 1970, so each plan picks the
// same sets as the one before.
//
// # Files
//
//	plan.go      holds and limits, and how they meet
//	policy.go    the holds that settings ask for
//	size.go      the limit on size: steps, moments, and the size that is needed
//	flushes.go   which states precede a flush
//	holds.go     the holds of the audit, and for a node that joins
//	erasure.go   where history begins after PAST.FORGET
//	aside.go     when directories go that were set aside
//	memory.go    a store in memory
//	age.go       history-max-age
//	segments.go  sizes and ages of a directory's log
package retention
