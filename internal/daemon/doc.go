// Package daemon is the process of kevy serve. It reads the settings, opens the data directory,
// joins a replica group, handles signals, and stops in order. Start with serve.go.
//
// Only this package imports etcd, so programs that embed kevy link neither etcd nor gRPC.
package daemon
