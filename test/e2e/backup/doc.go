// Package backup tests the archive as operators meet it, with whole servers and tools: wrong and
// damaged archives, broken links, interrupted restores, and the lock.
package backup
