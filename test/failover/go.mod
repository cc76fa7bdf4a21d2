module github.com/kevydb/kevy/test/failover

go 1.26.0

require (
	github.com/anishathalye/porcupine v1.3.1
	github.com/kevydb/kevy v0.0.0
)

require golang.org/x/sys v0.50.0 // indirect

replace github.com/kevydb/kevy => ../..
