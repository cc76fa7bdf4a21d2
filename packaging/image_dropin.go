//go:build ignore

package main

import (
	_ "embed"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

//go:embed docker-entrypoint.sh
var entrypoint []byte

// applets are the programs of BusyBox that get a name in /bin.
const applets = `[ ash awk base64 basename cat chgrp chmod chown cp cut date df dirname du echo egrep env expr false
	find grep gunzip gzip head hostname id kill less ln ls mkdir mktemp mv nc netstat nslookup pidof printf ps pwd
	readlink rm rmdir sed seq sh sha256sum sleep sort stat su sync sysctl tail tar tee test timeout top touch tr true
	uname uniq vi wc wget which whoami xargs`

// makeDropIn changes the plain image into one that behaves like those of Redis and Valkey. busybox
// is the folder that busybox.sh has written.
func (c *content) makeDropIn(busybox string) error {
	shell, err := os.ReadFile(filepath.Join(busybox, "busybox"))
	if err != nil {
		return err
	}
	copyright, err := os.ReadFile(filepath.Join(busybox, "copyright"))
	if err != nil {
		return err
	}

	c.name = "kevy-dropin:latest"
	c.files["bin/busybox"] = file{mode: 0o755, data: shell}
	c.files["usr/share/doc/busybox/copyright"] = file{mode: 0o644, data: copyright}
	for applet := range strings.FieldsSeq(applets) {
		c.files["bin/"+applet] = file{link: "busybox"}
	}
	c.files["usr/bin/env"] = file{link: "/bin/busybox"}
	c.files["bin/bash"] = file{mode: 0o755, data: []byte("#!/bin/sh\nexec /bin/sh \"$@\"\n")} // for "bash -c"
	c.files["usr/local/bin/docker-entrypoint.sh"] = file{mode: 0o755, data: entrypoint}

	for _, product := range []string{"redis", "valkey"} {
		c.files["usr/local/bin/"+product+"-server"] = file{link: "kevy"}
		c.files["usr/local/bin/"+product+"-cli"] = file{link: "kevy"}
	}
	c.addUsers("redis", "valkey", "kevy")

	// With "user: 1000" and no volume, a Redis that never saves runs without a writable /data. kevy
	// writes unless it runs in memory.
	c.files["data/"] = file{mode: 0o1777, owner: user}
	c.files["run/"] = file{mode: 0o755}
	c.files["var/run"] = file{link: "/run"}

	runAsRedis(&c.config)
	return nil
}

// runAsRedis changes how the image is run.
func runAsRedis(c *v1.Config) {
	c.User = ""         // the entry point needs root for a moment
	c.Healthcheck = nil // it could not see a port among the arguments
	c.Entrypoint, c.Cmd = []string{"docker-entrypoint.sh"}, []string{"redis-server"}
	c.Env = []string{
		"PATH=/usr/local/bin:/usr/bin:/bin",
		"KEVY_DEFAULT_BIND=* -::*",
		"KEVY_DEFAULT_PROTECTED_MODE=no",
		"KEVY_DEFAULT_DIR=.",
		"KEVY_DEFAULT_DBFILENAME=dump.rdb", // a backup job that copies it after SAVE gets the present data
		"KEVY_DEFAULT_SHUTDOWN_TIMEOUT=8",  // Docker kills a container after 10 seconds
	}
	c.Labels["org.opencontainers.image.title"] = "kevy-dropin"
	c.Labels["org.opencontainers.image.licenses"] = "Apache-2.0 AND MPL-2.0 AND GPL-2.0-only AND LGPL-2.1-or-later"
}
