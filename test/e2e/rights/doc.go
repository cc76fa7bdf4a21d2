// Package rights tests that one user gets neither the data, the memory nor the passwords of others.
package rights
