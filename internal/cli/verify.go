package cli

import (
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/spare"
)

const verifyHelp = `Usage: kevy verify DIR [flags]
       kevy verify --replica SERVER [--of SERVER] [flags]

Reads all files of a data directory and checks their checksums. It names each damaged place. Only with
--deep does it compare the snapshots with the log, and find keys that a snapshot has lost. DIR is only
read, so a server may be using it. It can also be an archive: its folder, file:///dir or s3://bucket/prefix.
If the keys don't fit the spare memory, it checks them in several passes.

With --replica it compares all keys of a replica with those of its primary, at the same point of their
logs. Clients can write meanwhile. With --of, the flags for login and TLS apply to both servers, except
where a URL says otherwise.
`

const verifyExitCodes = `Exit codes: 0 no damage, or equal; 1 the directory can't be read or has a newer format, or a server can't
be reached; 2 a wrong flag; 4 damage, or a difference.
`

func verifyCommand() *command {
	return &command{
		name: "verify", summary: "look for corruption, or compare a replica with its primary", readsArchives: true,
		help: verifyHelp, exitCodes: verifyExitCodes,
		outputs: []jsonOutput{
			prints[history.Verified]("for a directory or an archive"), prints[comparison]("with --replica"),
		},
		define: defineVerify,
	}
}

func defineVerify(t *tool) (check func() error, run func() int) {
	var o replicaOptions
	deep := t.flags.Bool("deep", false, "also compare the log with the snapshots")
	t.serverFlag("replica", "", "`server` to compare with its primary")
	t.serverFlag("of", "", "`server` that is the primary, if the replica uses another address")
	t.flags.StringVar(&o.prefix, "prefix", "", "with --replica: compare only keys with this prefix")

	check = func() error {
		switch {
		case t.flags.Changed("replica"):
			return o.check(t, *deep)
		case t.flags.Changed("of") || o.prefix != "":
			return errors.New("--of and --prefix go with --replica")
		}
		return t.oneDir()
	}
	run = func() int {
		if t.flags.Changed("replica") {
			return t.verifyReplica(&o)
		}
		return t.verifyDir(t.flags.Arg(0), history.VerifyOptions{Deep: *deep, Meter: &t.meter})
	}
	return check, run
}

// verifyDir runs kevy verify for a directory or an archive.
func (t *tool) verifyDir(dir string, o history.VerifyOptions) int {
	v, err := t.verifyPlace(dir, o)
	if err != nil {
		return t.fail(adviseOnMemory(err))
	}
	if code := t.print(v, func() []byte { return describeVerified(dir, v) }); code != exitOK {
		return code
	}
	switch {
	case v.Damaged() > 0:
		return exitFound
	case len(v.Damage) > 0:
		return exitFailed
	}
	return exitOK
}

// verifyPlace verifies a directory or an archive.
func (t *tool) verifyPlace(place string, o history.VerifyOptions) (*history.Verified, error) {
	src, gone, err := t.openPlace(place)
	if err != nil {
		return history.Unopened(place, err)
	}
	defer gone()
	defer t.watch()()
	var v *history.Verified
	err = t.inPasses(func(memory *spare.Account) (err error) {
		src.Memory = memory
		v, err = history.Verify(src, o)
		return err
	})
	if v != nil && isArchive(place) {
		v.Dir = place
	}
	return v, err
}

// describeVerified describes the result of a verification for people.
func describeVerified(place string, v *history.Verified) []byte {
	out := fmt.Appendf(nil, "%s: %d frames in %d segments, %d snapshot sets\n", v.Dir, v.Frames, v.Segments, len(v.Sets))
	for _, s := range v.Sets {
		out = fmt.Appendf(out, "snapshot set %s: %d keys, digest %s", s.ID, s.Keys, s.Digest)
		if s.Folded {
			out = fmt.Appendf(out, ", the same as the log replayed from %s", s.Base)
		}
		out = append(out, '\n')
	}

	for _, n := range v.Notes {
		out = fmt.Appendf(out, "note: %s\n", n)
	}
	for _, d := range v.Damage {
		label, shard := "DAMAGE", ""
		if d.UnknownVersion {
			label = "NOT CHECKED"
		}
		if d.Shard >= 0 {
			shard = fmt.Sprintf("shard %d: ", d.Shard)
		}
		out = fmt.Appendf(out, "%s: %s%s\n", label, shard, d.Problem)
	}

	switch {
	case len(v.Damage) == 0 && v.Doubtful:
		return append(out, "no corruption found, but the files may be of several histories: see the notes\n"...)
	case len(v.Damage) == 0:
		return append(out, "no corruption found\n"...)
	case v.Damaged() < len(v.Damage):
		out = append(out, "another version of kevy has written files here: verify with that version. If there is no "+
			"such version, the number in the file is damaged\n"...)
	}
	if v.Damaged() == 0 {
		return out
	}
	out = fmt.Appendf(out, "damaged places: %d\n", v.Damaged())
	if v.Differing() > 0 {
		return append(out, adviseFromLog(place, v)...)
	}
	if v.Segments > 0 || len(v.Sets) > 0 { // something is left to restore
		out = fmt.Appendf(out, "kevy restore --from %s --to NEWDIR --before-damage makes a new directory with "+
			"the newest undamaged state\n", words.ForShell(place))
	}
	return out
}

// adviseFromLog returns the way back from a snapshot that differs from the log. An ordinary restore
// would begin with that snapshot, or with a later one that has inherited the difference.
func adviseFromLog(place string, v *history.Verified) string {
	point := ""
	if v.Damaged() > v.Differing() {
		point = " --before-damage"
	}
	return fmt.Sprintf(`Later snapshots may have inherited the difference.
This makes a new directory with the keys of the log:
  kevy restore --from %[1]s --to NEWDIR --from-log%[2]s
Or keep the server, once it runs this version. This lists its wrong keys, and its missing ones as "added":
  kevy diff %[3]s --from-log
Pause the writers of these keys. This then writes the missing ones back, given the server's address:
  kevy diff %[3]s --from-log --only added --format resp | redis-cli --pipe
Without --only added, it also corrects the wrong ones.
docs/reference/audit.md has all steps.
`, words.ForShell(place), point, words.ForShell(place+"@latest"))
}
