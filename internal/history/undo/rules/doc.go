// Package rules decides what an undo does to a key. The key as it was, its changes since then and a
// policy go in. Effects, a record and the findings for the report come out. The package has no
// clock, takes no lock and reads no log: package undo does all that.
//
// # An example
//
//	HSET u name Ada n 5     the former key
//	DEL u                   a matching change: the undo's request selects it
//	HINCRBY u n 2           somebody else's change; the logged key now is {n: 2}
//
// A trial runs these changes again on the former key, and leaves out the DEL. That gives the merged
// key {name: Ada, n: 7}. The trial notes that the DEL claims the parts name and n, and that
// somebody else has touched n since. A verdict then applies a policy: Merge writes the merged key,
// Overwrite writes the former values, and Keep reports a conflict.
//
// # Words
//
//	effect    a write in the form that the log has: INCR n is logged as SET n 8
//	frame     one entry of the log. A group is frames that are logged as one atomic step
//	part      a string's value, a field, a member, a key's TTL; a list or a stream as a whole
//	change    what one frame of the log did to one key. Its index counts the key's changes before it
//	matching  of a change: the undo's request selects it. The comments call its client "bad"
//	undone    of a change: an earlier undo took it back, or wrote it. It counts as never made
//	open      of a change: matching, and not yet undone on all its parts
//	kept      of a matching change: it stays in force all the same, mostly for its transaction's sake
//	logged    of a key: as it really was at some change. The found key is the logged key of now
//	merged    of a key: as it would be without the matching changes, and with all others
//	claim     a matching change claims each part that it has changed
//	touch     somebody else's change touches a claimed part by changing it
//	former    of a part: its merged value just before its first claim
//	trial     one run through a key's changes: it builds the merged key and each part's history
//	obstacle  why a change can't be repeated on the merged key, such as an overflow
//	verdict   what one policy makes of a trial: the edits of the key, and each part's outcome
//	outcome   of a claimed part: its claims are taken back, stay harmlessly, or block
//	record    what an undo logs with a key: which changes it took back, and which it discarded
//	batch     transactions that are decided and written together. Older ones wait for a later batch
//	barrier   of a part: claims with a lower index are kept, because a later transaction stays
//	finding   a part or key that the report names: an edit, a conflict, or a collision to check
//
// Words of trials and verdicts:
//
//	running    of a change: the trial is at its index. A field such as deletedAt is an index, or 0
//	fate       of a change on a part: repeated on the merged key, claimed, or skipped as undone
//	uniform    of a change: it has the same fate on all its parts
//	diverged   of a trial: it has left out a change, so the merged and the logged key may differ
//	named      of a part: a field or a member. Hashes, sets and sorted sets "have names"
//	left out   of a change: claimed or skipped, so it has changed the logged key only
//	in force   of a change: neither undone nor being taken back
//	wiped      of a part: somebody else has replaced all of it, or has deleted its key
//	repair     somebody else's single command, such as SET, that gives a part its former value
//	built on   of a part: touched in a way that may have used the bad value, and so is no repair
//	recreated  of a key: a matching change removed ("emptied") it, and somebody else created it again
//	stand-in   a list in the keyspace that has the merged key's type and TTL, but not its elements
//	edit       a planned new value of one part
//	fresh      of a verdict: nothing is left of the found key, or a missing key comes back
//	discarded  of somebody else's change: Overwrite has dropped it to restore a former value
//	collision  a sign that the application has acted on the damage, such as an ID given out twice
//	condensed  of a change: joined with others or shortened to save memory, so not as it was logged
//	series     saves that follow each other, kept as differences. One Change stands for them all
//	full copy  a resynchronization from a Redis primary, logged as the differences to what kevy had
//	piece      as much of a record as fits into one frame
//
// A claim is "overwritten" if its part was wiped later. So it is if somebody else has removed a
// list element that it has pushed, or has been delivered or has deleted a stream entry that it has
// added. The word has nothing to do with the policy Overwrite.
//
// Words of lists and streams:
//
//	element      one push of a text. The logged and the merged list share the same element
//	known        of an element: a DEL and RPUSH by an earlier undo or a full copy may put it back
//	traffic      others' pushes and removals in a list, with no other change between them
//	lost         of an entry: only the merged stream has it, so no consumer could read it
//	position     of a consumer group: the ID of the last entry that it has delivered
//	placeholder  an entry that a full copy adds and removes again, such as to create an empty stream
//
// Words of transactions:
//
//	stay     of a transaction: it is not taken back, so its changes are kept
//	bundle   transactions that share keys, directly or through others. A record has its number
//	waiting  of a change: left to a later batch. Batches go from new to old, so the oldest ones wait
//	decided  of a change: an earlier batch of this undo has taken it back or kept it
//
// So a batch sees a key's changes in three stretches: the waiting ones below the index
// kept.waiting, its own, and the decided ones from kept.decidedFrom on. It takes back only its own.
//
// A TTL is a deadline in unix milliseconds, or state.NoDeadline. To fold an effect is to apply it
// to a keyspace. Room(n) and One() take an empty slice and a value from memory that plans reuse.
//
// # Values that most functions use
//
// A Change c has the logged key's state before it (existed, ttlBefore) and after it (exists,
// ttlAfter). Its Role is Matching, Other, Expiry or Eviction. c.undone is the set of parts on which
// it is undone: all, some or none. The first argument of its effect is the key, except with XGROUP.
//
// A Part id is a type and a name. Its history p has the former value, and in p.claims the indexes
// of its claims, oldest first. p.replacedAt is the index of the last touch that has replaced it.
//
// A trial t changes only the merged key: t.fold and t.apply write there. t.obstruct notes an
// obstacle for the whole key, and the trial goes on.
//
// A verdict v embeds its trial, and only plans. v.edits, v.newType and v.newTTL say what becomes of
// v.found; TypeNone means no key. v.merges is set if the policy is Merge and the key has no
// obstacle. v.outcomes has each part's outcome, which is takenBack unless a rule sets another. With
// harmless and blocking the claims stay in force, but only blocking makes their transactions stay.
//
// A Plan k is the undo of one key. k.first and k.second are its trials, and k.first is nil if no
// change is open. k.verdict(policy) judges the first trial. k.final is the verdict that is written,
// or nil. k.batch is nil for a key without transactions.
//
// # Parts
//
// A claimed part gets its former value. If somebody else has touched the part since, it is a
// conflict, and the policy decides. A part that has its former value is no conflict, unless
// somebody has moved to another key what a matching change wrote there. A whole key is one conflict
// if a matching change deleted it and somebody created it again, or if the former parts and the
// remaining ones are of different types. Such a key too is no conflict if all claimed parts have
// their former values.
//
//   - DEL and a flush change all parts of the keys that exist. So does SET on another type.
//   - An effect that changes the TTL touches it. Somebody else's SET without a TTL does so too, and
//     an increment does not.
//   - Expiry by a TTL that a matching change has set belongs to that change. Any other expiry ends
//     the key's claims, because the key would have expired anyway. Eviction is somebody's change,
//     and so is the expiry of a key that somebody has created again.
//   - Nothing comes back whose former TTL has passed.
//
// # Merging
//
// An increment adds the difference of its two logged values. A pop removes the element that it has
// removed in the log, wherever that is. The merged key expires by its own TTL, with all that others
// have added before. A key with an obstacle is treated as with Keep; after an overflow only that
// part is.
//
// ZADD with GT or LT is judged again on the merged score. So is a write with NX that an increment
// follows. Entries of a stream that a consumer group has passed unread become pending.
//
// Of a full copy (c.Copied), only the removals are taken back. What the copy has added or replaced
// (c.copyAdds) counts as somebody else's later write. If Redis has gone back to an older dump, the
// copy's notes decide instead: c.SetBack is taken back, and c.LaterWrite is not.
//
// # By field
//
// Most applications load an object, change one thing, and save all of it. A "save" is such a SET or
// HSET, and c.loaded has the logged values that it has replaced. A save "carries" a bad value by
// writing it again. With Plan.ByField, a save neither claims nor touches a part that it leaves as
// it was. If the loaded, the saved and the merged text are JSON objects, the trial "rebases" the
// save: it repeats only the members that the save has changed.
//
//	                             logged                     merged
//	the former key               {"price":450,"stock":10}   {"price":450,"stock":10}
//	a bad save                   {"price":0,"stock":10}     {"price":450,"stock":10}
//	somebody else's save         {"price":0,"stock":9}      {"price":450,"stock":9}
//
// So members need no histories of their own, except to say which of them others have overwritten.
// The rules for TTLs stay as they are, because no client loads a TTL with its object. An object
// that has no merged version, because matching changes have created it or kept it alive, stays
// whole once somebody else has saved it.
//
// # Single paths
//
// A deploy with one wrong line does good work in the same saves. With Plan.Only, the matching
// changes are taken back only at some paths. That needs no trial: a pathHistory follows the logged
// and the merged value at one path, and the verdict puts the merged one into the found text.
//
//	                             logged                     .price, merged
//	the former key               {"price":450,"stock":10}   450
//	a matching save              {"price":0,"stock":9}      450
//	the undo                     {"price":450,"stock":9}
//
// The matching changes stay open, so other paths can follow. Later undos take its writes for
// repairs by hand.
//
// # Many saves
//
// A session may be saved 100,000 times, and each save differs little from the one before. So a
// Timeline keeps such saves, and the EXPIREs between them, as a series. That has a few bytes for
// each, whoever has made it. A plan reads a series save by save, and holds only one at a time.
//
// Each save of a series has an index, but the whole series has one place in Plan.Changes. The
// method at finds the change with an index, or its series. That is enough to learn that a change is
// no increment, is not undone, or is in no matching transaction. trial.exactly finds the save
// itself. If an earlier undo has reverted a save, that save must be marked. A series can't hold
// marks, so Expand first moves the save out of it.
//
// # Transactions
//
// A transaction is undone whole or not at all. It stays if one of its parts is a conflict or was
// overwritten. Transactions are decided newest first. One that stays counts as somebody else's
// change for earlier ones. For later changes, the former value is what that transaction has left.
// So a key has a first trial that leaves out all matching changes, and if some are kept, a second
// trial that repeats those. A RENAME or MOVE that stays keeps all earlier changes of its keys.
//
// # Earlier undos
//
// A key's history is read without the writes of earlier undos, and without the changes that they
// took back. What Overwrite has discarded counts as taken back too. Two laws follow: the same undo
// again changes nothing, and Merge after Keep gives what Merge alone gives. Both laws still have
// rare exceptions where a transaction stays. testdata/known_exceptions.txt has those that TestLaws
// has found, about three in 100,000 histories.
//
// A request can also select an earlier undo by its ID. The writes of that "matching undo" are then
// open. Taking them back puts in force again what their record names. An undo that changes no
// value, as in a merge of "bad SET k 1, SET k 2", logs a write that only carries its record.
//
// # Files
//
//	observe.go      Keys.Observe turns a logged effect into changes (change.go)
//	timeline.go     packs the changes of a key (pack.go), and says what memory they need
//	condense.go     shortens the changes of a busy counter or queue
//	series*.go      keeps saves as differences (difference.go), and finds changes by their indexes
//	plan.go         Plan is the entry point for one key
//	compose*.go     applies the records of earlier undos (record*.go)
//	trial*.go       runs the changes, and notes the history of each part (history.go)
//	merge*.go       repeats somebody else's change on the merged key, type by type
//	field*.go       repeats somebody else's save by field
//	only*.go        undoes single paths; paths.go finds those that have changed
//	verdict*.go     applies a policy
//	transaction.go  finds the transactions that stay
//	effects.go      turns a verdict into effects; rewrite.go does so for a long stream
//	counter.go      turns the verdict of a busy counter into sums
//	findings.go     turns verdicts into what the report shows
package rules
