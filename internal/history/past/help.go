package past

import (
	"strings"

	"github.com/kevydb/kevy/resp"
)

// help is the reply of PAST.HELP.
const help = `The PAST commands read earlier states and undo changes:
PAST.ACTIVITY [SINCE <point>] [UNTIL <point>] [PREFIX <prefix>] [COUNT <n>]
    List what has happened, the unusual first. Each row has the PAST.UNDO options that select it.
PAST.UNDO [SINCE <point>] [UNTIL <point>] [CLIENT <name>]... [UNNAMED] [USER <name>]...
          [ADDR <address>]... [COMMAND <verb> [EXACT] | CAUSE EVICTED|COPY]
          [PREFIX <prefix> | KEY <key>]... [EXCEPT <prefix>]... [DB <n>]
          [ONCONFLICT KEEP|MERGE|OVERWRITE] [BYFIELD] [ONLYFIELD <path>]...
          [WHOLE] [PARTIAL] [EVICT] [COUNT <n>] [DRYRUN]
    Revert the matching changes and keep all others. Example: PAST.UNDO COMMAND FLUSHALL
    With MERGE, what others have written since is applied to the former values.
    BYFIELD also repairs the fields of JSON objects and hashes that others have only saved again.
    ONLYFIELD .price repairs only that field, and keeps the rest of the matching changes.
    EVICT makes room by maxmemory-policy, if the keys do not fit maxmemory.
PAST.UNDO ID <id> [DRYRUN]
    Revert an undo.
PAST.UNDO ... WRITETO <run-id> [WRITEUSER <user>] [WRITEPASSWORD <password>] [AFTERCOPY]
    Write the undo into the Redis that this server follows. INFO there shows its run_id.
PAST.PROGRESS [ACTIVITY|LINK]
    Show how far the running undo is, or whether the server is recording.
PAST.AT <point> <command> [<arg> ...]
    Run a command that only reads, on the state at a point.
PAST.LOG <key> [COUNT <n>] [BEFORE <cursor>] [TEXT]
    List the changes of a key, newest first. TEXT gives one readable line for each.
PAST.DIFF <from> <to> [PREFIX <prefix>] [COUNT <n>] [PARTS <n>]
    List the keys that differ between two points. PARTS adds the fields or members that differ.
PAST.RESTORE <point> KEY <key> ... | KEYS <n> <key> ... | PREFIX <prefix>
             [MISSING] [ALLDBS] [INPARTS] [EVICT] [DRYRUN]
    Put whole keys back as they were at a point, whoever has changed them since.
    With EVICT, the reply is a map that also says what was evicted.
PAST.FORGET BEFORE <point> [DRYRUN]
    Erase all earlier states for good, also from kevy replicas and the archive. Later states may
    go too: DRYRUN shows from when on history stays.
PAST.POINT <point>
    Show how a point is understood.
PAST.INFO [<from> <to> [COUNT <n>] [WRITERS] [EXACT]]
    List the times that can be restored, and each FLUSHALL, crash and snapshot. With two times,
    count the writes between them. WRITERS says who wrote. EXACT reads all of a long log.
A point is a time (10:42, -15m, 'yesterday 10:42'), 'before:<command>', latest, or cursors.
Put a point with spaces in quotes. The time zone is that of the server.`

// ReplyHelp appends the reply of PAST.HELP.
func ReplyHelp(w *resp.Writer) {
	lines := strings.Split(help, "\n")
	w.Array(len(lines))
	for _, line := range lines {
		w.Simple(line)
	}
}
