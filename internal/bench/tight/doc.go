// Package tight measures the peak memory and the CPU time of undos and restores on a full server.
//
// A cell is one job (jobs.go), without a limit or with the setting memory-limit. Each cell has a
// new server, and these steps (run.go):
//
//  1. Write items (items.go) until used_memory is the size of the data, and take a snapshot.
//  2. Cause the job's accident.
//  3. Measure the job, while an application writes to other keys (application.go).
//  4. Read all items and the application's keys, and compare them with what they must be.
//
// No snapshot runs during a job. The kernel does not enforce the limit: a cell fails if its peak is
// above it (result.go).
package tight
