// Package slow tests servers whose disk, link, client, sink or bucket is slow or stands still.
// Others must go on, the status must tell, and everything must be current soon after the end.
//
// A frozen part stays frozen until the others have been served, so the tests measure no time.
// BenchmarkReads does.
package slow
