package daemon

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/migrate/takeover"
	"github.com/kevydb/kevy/internal/replica/toredis"
	"github.com/kevydb/kevy/internal/vfs"
)

// logRedisFiles names the RDB and AOF files in the data directory, with the command that imports
// each. Redis would load such a file at its start, so somebody may have put it there to restore it.
// A backup job may also still be copying it.
func logRedisFiles(ofRedis *takeover.Directory, dbfilename string) {
	logger, dir := ofRedis.Logger, vfs.AbsPath(ofRedis.Path)
	entries, _ := os.ReadDir(dir) // the engine has just opened the directory
	for _, entry := range entries {
		name, flag := entry.Name(), ""
		file := filepath.Join(dir, name)
		switch {
		case ofRedis.Tracks(name):
			continue
		case name == "appendonlydir", strings.HasSuffix(name, ".aof"):
			flag = "--aof "
		case name != dbfilename && !strings.HasSuffix(name, ".rdb") && !strings.Contains(name, toredis.KeptInfix):
			continue
		}

		command := "kevy import " + flag + words.ForShell(file) + " --to NEWDIR"
		if name == dbfilename && toredis.WroteLast(vfs.OS(), filepath.ToSlash(file)) {
			logger.Info("the RDB file of the last SAVE or BGSAVE is not loaded: kevy has its own, newer data",
				"file", file, "import", command)
		} else if name == takeover.Imported(dir) {
			logger.Warn("this file of Redis was imported, and lacks all later writes: before you start Redis here "+
				"again, read \"Back to the Redis image\" in docs/guides/dropin.md", "file", file)
		} else {
			logger.Warn("kevy does not load this RDB or AOF file, and the file is no backup of kevy's present data",
				"file", file, "import", command)
		}
	}
}
