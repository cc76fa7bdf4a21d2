package config

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
)

// This file has what containers need: an image's defaults, and warnings about mounts and limits.

// defaultPrefix begins a variable that replaces the default of a setting. Unlike KEVY_BIND,
// KEVY_DEFAULT_BIND gives way to the configuration file.
const defaultPrefix = "KEVY_DEFAULT_"

// readDefaults reads the variables that begin with defaultPrefix.
func readDefaults(environ []string) (defaults []given, err error) {
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		setting, ok := strings.CutPrefix(name, defaultPrefix)
		if !ok {
			continue
		}
		k, ok := Lookup(strings.ReplaceAll(setting, "_", "-"))
		if !ok || k.Fixed || k.Kind == Users {
			return nil, fmt.Errorf("environment variable %s: there is no such setting with a default", name)
		}
		if k.Name == "dir" && value == "." { // backup jobs ask CONFIG GET where the directory is
			value = vfs.AbsPath(value)
		}
		defaults = append(defaults, given{key: k, text: value, where: "environment variable " + name})
	}
	return defaults, nil
}

// SetDefaultDir replaces the default of dir, as KEVY_DEFAULT_DIR does. REQUIRES: !c.DirGiven.
func (c *Config) SetDefaultDir(dir string) {
	c.Dir, c.defaults = dir, append(c.defaults, newGiven("dir", dir, "the default"))
}

// warnOfOverriddenLines adds a warning for each line of the file that loses to a variable. The
// user may not know of the variable, because an image has set it.
func (c *Config) warnOfOverriddenLines(file, env []given) {
	for _, line := range file {
		i := slices.IndexFunc(env, func(variable given) bool { return variable.key == line.key })
		if i >= 0 && !c.has(line.key, line.text) {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s has no effect, because the %s takes precedence: change "+
				"that variable", line.where, env[i].where))
		}
	}
}

// warnOfEmptyFile adds a warning if a file is blank, as after a failed template or mount.
func (c *Config) warnOfEmptyFile(what, path string) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return
	}
	if text, err := os.ReadFile(path); err == nil && len(bytes.TrimSpace(text)) == 0 {
		c.Warnings = append(c.Warnings, fmt.Sprintf("the %s %s is empty, so it sets no password", what, path))
	}
}

// MemoryFor returns the memory that a server needs for a maxmemory, by the manual's rule: the keys,
// half as much for partly used pages and for jobs such as snapshots, and the program. In a small
// server the fixed buffers would take most of that half, so it gets room for its keys twice.
func MemoryFor(maxmemory int64) int64 {
	const small, beyondAnyMachine = 200 << 20, 1 << 60
	keys := min(maxmemory, beyondAnyMachine)
	if keys < small {
		return 2*keys + keys/4 + spare.ProgramBytes
	}
	return keys + keys/2 + spare.ProgramBytes
}

// CheckMemory returns an error if a server that reaches maxmemory needs more than limit bytes, or
// has no maxmemory. A limit of 0 means none.
func (c *Config) CheckMemory(limit int64) error {
	if limit != 0 && c.MaxMemory == 0 {
		return fmt.Errorf("maxmemory is not set, so the keys can grow until the kernel kills the server at its memory "+
			"limit of %dmb: set maxmemory", limit>>20)
	}
	if limit == 0 || MemoryFor(c.MaxMemory) <= limit {
		return nil
	}
	return fmt.Errorf("maxmemory %dmb does not fit the container's memory limit of %dmb, so the kernel may kill the "+
		"server: lower maxmemory, or raise the limit to at least %dmb",
		c.MaxMemory>>20, limit>>20, (MemoryFor(c.MaxMemory)-1)>>20+1)
}

// WarnOfOpenAccess logs the warnings for a server whose default user needs no password.
func (c *Config) WarnOfOpenAccess(logger *slog.Logger) {
	// Redis does the same, but silently: an ACL file without the default user leaves the server open.
	if c.RequirePass != "" {
		logger.Warn("requirepass has no effect, and clients need no password: the default user is defined by " +
			"aclfile or users; give it a password there")
	}
	if c.unprotected() {
		logger.Warn("anybody who reaches the port can read and change all data and its history without a password: " +
			"set requirepass or requirepass-file")
	}
}

// unprotected reports whether other machines can connect even if no password is set.
func (c *Config) unprotected() bool {
	needsNoCertificate := c.Port != 0 || (c.TLSPort != 0 && c.TLSAuthClients != "yes")
	return !c.ProtectedMode && needsNoCertificate && slices.ContainsFunc(c.Bind, func(host string) bool {
		ip, _ := netip.ParseAddr(strings.TrimPrefix(host, "-")) // "*" gives the zero address
		return !ip.IsLoopback() && host != "localhost"
	})
}
