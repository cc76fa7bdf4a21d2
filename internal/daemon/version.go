package daemon

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/server"
)

// version is what the linker has set in package main. Use thisBuild.
var version = "dev"

// buildID identifies a binary.
type buildID struct {
	version string
	commit  string // empty if unknown
}

// thisBuild identifies the running binary.
func thisBuild() buildID {
	info, _ := debug.ReadBuildInfo()
	return buildOf(version, cmp.Or(info, new(debug.BuildInfo)))
}

// buildOf combines the version from the linker with what the go command has recorded. go install
// records only the module's version. For a commit without a tag, that version ends with the commit.
func buildOf(linked string, info *debug.BuildInfo) buildID {
	id := buildID{version: linked}
	if module, ok := strings.CutPrefix(info.Main.Version, "v"); ok && linked == "dev" {
		id.version = module
	}
	if m := regexp.MustCompile(`\d{14}-([0-9a-f]{12})`).FindStringSubmatch(info.Main.Version); m != nil {
		id.commit = m[1]
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			id.commit = s.Value[:min(len(s.Value), 12)]
		}
	}
	return id
}

// VersionLine returns the line of kevy version.
func VersionLine() string {
	id := thisBuild()
	return fmt.Sprintf("kevy %s (commit %s, %s, %s/%s)", id.version, cmp.Or(id.commit, "unknown"), runtime.Version(),
		runtime.GOOS, runtime.GOARCH)
}

// RedisVersionLine returns the line of redis-server --version. Programs read the version from it.
func RedisVersionLine(product string) string {
	id := thisBuild()
	return fmt.Sprintf("%s server v=%s sha=00000000:0 malloc=kevy-%s bits=%d build=%s", product, server.RedisVersion,
		id.version, strconv.IntSize, cmp.Or(id.commit, "unknown"))
}
