// Command kevy is the server and its tools. Package daemon has the server's process, and package
// cli has the tools.
package main

import (
	"os"

	"github.com/kevydb/kevy/internal/cli"
)

// version is set by the linker (-X main.version=...) when a release is built.
var version = "dev"

func main() { os.Exit(cli.Main(version)) }
