// Package stats records what a server's commands do. It has the data behind INFO's counters,
// LATENCY, SLOWLOG, COMMANDLOG, HOTKEYS and MONITOR. The packages server and diagnose write the
// replies of these commands.
//
// Every command is counted and timed, so the usual path must cost only a few nanoseconds:
//
//   - An event loop times its commands with a Stopwatch, which seldom reads the system's clock.
//   - The loop counts them in a Tally of its own, without atomic operations. Once per turn it adds
//     the tally to the server's Counters.
//   - The loop compares each command with one Threshold. Only a command that reaches the threshold
//     goes to Outliers, which has the command logs, LATENCY and HOTKEYS.
//
// Commands that run on other goroutines go to Counters and Outliers directly.
//
// HOTKEYS keeps its keys in a heap. Only the smallest sum is ever needed, and every measured
// command changes a sum. A heap does that in place, where a tree would delete and insert.
package stats
