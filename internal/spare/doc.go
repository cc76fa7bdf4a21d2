// Package spare shares out the memory that a server has beside its keys, among the jobs that read
// its history: undos, restores and queries.
//
// # Measuring
//
// Nothing is estimated from maxmemory. A System reads what the kernel counts, against the lowest
// limit that is in force at that moment. So garbage, fragmentation, socket buffers and other
// processes in the container count too. Page cache does not, because the log fills it in any
// container, and the kernel can take it back.
//
// A reading takes a tenth of a millisecond. So a job reports its own growth to its Claim, which
// takes a new reading after an eighth of the spare memory at most. A job's first megabytes need no
// reading, and are never refused: they come out of a reserve.
//
// # When memory is short
//
// The claim first has garbage returned to the system. If that is not enough, a repair interrupts
// the queries, which start again when it has ended. Only then does the job get a *ShortError.
// Package history/pass answers that with passes over fewer keys.
//
// # Places
//
// A few small jobs run at a time, and one large one. The others wait in order, and hold no memory
// meanwhile. So 1,000 clients take little more than one copy of the keys, also without a limit.
// Queries and restores have separate places, and so do the jobs that wait for another machine. An
// undo needs none, because a store runs one at a time.
//
// # Loads and tools
//
// A start or a full resync can't be divided, and is refused only if the kernel would end it. So a
// Gauge watches it against the Ceiling, which has no reserve and counts swap. Guard does the same
// for an import. A tool such as kevy verify has an account of its own, and leaves the server in its
// container what that has (ForTool).
package spare
