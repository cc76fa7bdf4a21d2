// Package dropin tests kevy under the names redis-server and redis-cli. The tests of the image
// itself are in test/packages.
package dropin
