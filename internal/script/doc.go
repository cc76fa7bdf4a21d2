// Package script runs Lua scripts and functions: EVAL, SCRIPT, FUNCTION, FCALL and what Redis gives
// to scripts. The interpreter and the libraries that know nothing of kevy are in package lua.
//
// The packages in this folder:
//
//	lua  is the Lua 5.1 interpreter
//
// # One path
//
// A script changes nothing itself: redis.call runs a row of the command table through Ctx.Nested,
// inside the one group that the engine has opened for the script. So whatever a script does is one
// group of effects.
//
// Libraries of functions are state: effects FUNCTION LOAD REPLACE, DELETE and FLUSH on shard 0,
// kept as code by package state. What this package holds of them (compiled functions) is derived:
// it is made again whenever the state's set is another one than the set it was made from. The cache
// of EVAL's scripts is not state, as in Redis.
//
// # Ownership
//
// The Lua states belong to whoever holds the locks of all shards: only then a script runs. The
// script cache has a mutex of its own. What other goroutines may ask about the running script
// (Busy, Kill, Stats) is guarded by running (watch.go).
//
// # Sandbox
//
// All tables that scripts find when they start are readonly, metatables included, except KEYS and
// ARGV, which are new for each script (interp.go: seal). A script that takes long is interrupted
// every millisecond (watch.go): then it looks whether it is to end and lets others go on. A limit
// on the memory of scripts gives an error.
//
// # Time, memory and errors
//
// All commands of a script have one clock. If a script ends with an error, what it wrote stays, as
// in Redis. Only a refusal of the log, or a shutdown, undoes it. A limit on the memory of a
// script's values gives the script an error.
//
// A goroutine looks after scripts while some run (watch.go). It interrupts a script that has run
// for a millisecond, and again each millisecond. The interpreter notices that at the next jump
// backwards or call, and asks whether the script was killed or should yield. pause.Scripts and the
// server's script_routine.go say how the loops serve other clients meanwhile.
//
// # Tests against Redis
//
// oracle.TestLuaSameAsRedis runs random programs here and on a Redis server, and compares replies
// and data. TestNothingShared walks through everything that scripts can reach, and checks that it
// is readonly.
package script
