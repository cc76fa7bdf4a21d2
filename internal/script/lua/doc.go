// Package lua runs Lua 5.1 scripts and computes what the C implementation in Redis computes: the
// same results, error texts, limits and order of pairs.
//
// # Use
//
//	chunk, err := lua.Compile("return ARGV[1] + 1", "@user_script") // once: a chunk never changes
//	st := lua.New(lua.Options{Memory: 1 << 30})                     // one for each goroutine
//	env := st.NewTable(0, 0)                                        // the script's global variables
//	st.OpenBase(env)
//	results, err := st.Call(st.Bind(chunk, env))
//
// A program gives scripts functions written in Go with [State.NewFunction]; [Func] says how such a
// function reads its arguments, returns values and raises errors. Several tables of globals can
// serve one State, and [Table.SetReadonly] keeps scripts from changing what they share.
//
// # How a script runs
//
// Take the script
//
//	local n = tonumber(ARGV[1])
//	if n > 5 then return 0 end
//
// The compiler (compile.go) has three passes. The parser builds a syntax tree (syntax_*.go). The
// resolver finds the variable that each name means (scope.go). The generator (gen*.go) writes words
// for a machine with registers (word.go). Each local variable has a register, and so has each value
// on its way to a call or an operator:
//
//	R[0] = G["tonumber"]         mGetGlobal
//	R[1] = G["ARGV"]             mGetGlobal
//	R[1] = R[1][1]               mGetInt
//	R[0] = R[0](R[1])            mCall
//	unless 5 < R[0], jump        mGtK
//	...
//
// Beside the words, the generator lists their lines and the names of their operands, for errors
// (where.go). Scripts can see some choices that the language leaves open, such as whether "a + f()"
// reads a before or after the call. The compiler chooses as C Lua does, and says so in each place.
// It has C Lua's limits too, except that a jump may have any length.
//
// The machine (machine.go) is a loop over the words. It does numbers, tables that have the key,
// and calls of Lua functions itself; machine_slow.go has the rest: conversions, metamethods,
// errors. A Lua function that calls another only moves on to the next Call of its thread. Go's
// stack grows with calls of Go functions and metamethods alone, which are limited to 200 as in C,
// so a coroutine needs no goroutine: when it yields, the loop returns, and resume enters it again
// (lib_coroutine.go).
//
// Values take 16 bytes and numbers no memory beyond that (raw.go). Tables choose their sizes and
// places as C Lua does (table_place.go), which makes pairs and the operator # agree with it.
//
// An error is a panic that pcall, resume and State.Call recover (protect.go).
package lua
