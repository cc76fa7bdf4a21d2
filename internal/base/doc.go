// Package base has small packages that every other folder may use. They know nothing of the log,
// the keys or the server.
//
// The packages in this folder:
//
//	ascii       the letter case of keywords
//	background  runs long work at a lower priority than clients
//	cadence     makes periodic checks share their wake-ups
//	cgroup      finds the control groups of this process, and reads their limits
//	dataformat  the table of the features that each data format adds
//	decimal     parses and formats integers and most scores, faster than strconv
//	goroutine   tells goroutines apart, and keeps a value for each
//	impatient   calls a function, and stops waiting if it blocks
//	jsonfield   compares and merges JSON objects member by member
//	keyshape    tells which keys serve the same purpose
//	lockorder   the order of the locks of the server and the engine, which test builds check
//	longcopy    copies very long byte slices, and lets other goroutines run meanwhile
//	option      reads the options of a command by a table
//	prefixset   tests a key against many prefixes
//	procage     how long a process has been running
//	procargs    hides secrets of the command line from ps
//	process     the CPU time of this process, and other calls that differ on Windows
//	respmap     writes tagged structs as RESP maps, and reads them back
//	retry       pauses between attempts: exponential backoff, and a sleep that a context ends
//	safefile    replaces a small file as a whole
//	slab        hands out short-lived values from one array
//	slot        the hash slot of a key, sets of slots, and markers
//	spool       sorts more records than the memory holds, in a temporary file
//	stablequote quotes text for checksums, alike in every version of Go
//	threshold   the sizes at which the code takes another path, which tests can lower
//	trait       the classes of commands and the traits of effects
//	units       the one grammar of times, durations and sizes
//	unixsocket  listens on a Unix socket, unless another process does
//	vector      loops over bitmaps and HyperLogLogs, with AVX2 where the processor has it
//	words       splits a line into words as Redis does, and quotes a word for a shell
package base
