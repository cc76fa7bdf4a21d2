// Package manual tests the README and the pages in docs: it runs their commands, compares what
// these print with what the pages show, and checks links, messages and figures.
package manual
