package cli

import (
	"fmt"
	"io"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history"
)

const verifyUsage = `Usage: kevy verify DIR [flags]
       kevy verify --replica HOST:PORT [--of HOST:PORT] [flags]

Reads all files of a data directory and checks their checksums. It names each damaged place. With --deep
it also compares the log with the snapshots. DIR is only read, so a server may be using it. It can also
be the URL of an archive: file:///dir or s3://bucket/prefix.

With --replica it compares all keys of a replica with those of its primary, at the same point of their
logs. Clients can write meanwhile.

` + loginUsage + `
Flags:
%s
Exit codes: 0 no damage, or equal; 1 the directory can't be read, or a server can't be reached; 2 a wrong
flag; 4 damage, or a difference.
`

// verify runs kevy verify.
func verify(args []string, stdout, stderr io.Writer) int {
	var dir string
	var o history.VerifyOptions
	var ro replicaOptions
	t := &tool{name: "kevy verify", usage: verifyUsage, stdout: stdout, stderr: stderr}
	fs := newFlags("verify")
	fs.BoolVar(&o.Deep, "deep", false, "also compare the log with the snapshots")
	fs.StringVar(&ro.replica, "replica", "", "replica to compare with its primary")
	fs.StringVar(&ro.of, "of", "", "address of the primary, if it is not the one that the replica uses")
	fs.StringVar(&ro.prefix, "prefix", "", "with --replica: compare only keys with this prefix")

	done, code := t.parse(fs, args, func() (err error) {
		if err = ro.check(fs.Args(), o.Deep); err == nil && ro.replica == "" {
			dir, err = oneDir(fs.Args())
		}
		return err
	})
	if done {
		return code
	}

	if ro.replica != "" {
		return t.verifyReplica(&ro)
	}

	o.Meter = &t.meter
	v, err := t.verifyPlace(dir, o)
	if err != nil {
		return t.fail(err)
	}
	if code := t.print(v, func() []byte { return describeVerified(dir, v) }); code != exitOK {
		return code
	}
	if len(v.Damage) > 0 {
		return exitFound
	}
	return exitOK
}

// verifyPlace verifies a directory or an archive.
func (t *tool) verifyPlace(place string, o history.VerifyOptions) (*history.Verified, error) {
	src, gone, err := openPlace(place)
	if err != nil {
		return history.Unopened(place, err)
	}
	defer gone()
	defer t.watch()()
	v, err := history.Verify(src, o)
	if v != nil && isURL(place) {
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
			out = fmt.Appendf(out, ", the same as the log folded from %s", s.Base)
		}
		out = append(out, '\n')
	}

	for _, n := range v.Notes {
		out = fmt.Appendf(out, "note: %s\n", n)
	}
	for _, d := range v.Damage {
		shard := ""
		if d.Shard >= 0 {
			shard = fmt.Sprintf("shard %d: ", d.Shard)
		}
		out = fmt.Appendf(out, "DAMAGE: %s%s\n", shard, d.Problem)
	}

	switch {
	case len(v.Damage) == 0 && v.Doubtful:
		return append(out, "sound, but not proven to be of one history: see the notes\n"...)
	case len(v.Damage) == 0:
		return append(out, "sound\n"...)
	}
	out = fmt.Appendf(out, "damaged places: %d\n", len(v.Damage))
	if v.Segments > 0 || len(v.Sets) > 0 { // something is left to restore
		out = fmt.Appendf(out, "kevy restore --from %s --to NEWDIR --before-damage makes a new directory with "+
			"the newest undamaged state\n", words.ForShell(place))
	}
	return out
}
