// Package listen opens a server's ports, and changes them while the server runs. It also loads the
// TLS files, and makes room for maxclients in the limit of open files.
//
// CONFIG SET of bind, port and the other ports leaves alone what stays open. New addresses are
// opened before old ones are closed, so a failed change leaves the server reachable. The exception
// is an old address that is in the way of a new one, such as * and 127.0.0.1.
package listen
