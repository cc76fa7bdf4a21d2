// Package platforms checks that the code for other systems and processors has no type error.
//
// A build for another platform compiles all dependencies again, which takes minutes. The type
// checker needs only their declarations. `make cross` runs the real compiler and go vet.
package platforms
