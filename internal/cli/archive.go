package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
)

const archiveHelp = `Usage: kevy archive list|use|cancel-forget|unlock URL [flags]
       kevy archive keygen FILE

An archive is the continuous backup that a server writes to its archive-url, and kevy restore reads.
These commands choose among its histories, and manage its lock. URL is its folder, file:///dir or
s3://bucket/prefix.

Servers may be writing the archive. They notice a change within their archive-interval.
`

const archiveListHelp = `Usage: kevy archive list URL [flags]

Lists the histories of an archive, or those of each group of a cluster. Each has a role:

  current     a restore reads it
  rival       it has data that the current one lacks, so a restore refuses until you choose
  former      it was current until a restored or promoted server took over
  dismissed   its writes were given up
`

const archiveUseHelp = `Usage: kevy archive use URL N [flags]

Makes history N the current one, and dismisses the others as they are now. It deletes nothing. Stop their
servers first, or give them another archive-url: their next write makes the archive ambiguous again.
`

const archiveCancelHelp = `Usage: kevy archive cancel-forget URL [flags]

Cancels a PAST.FORGET that waits for archive-lock-time. The archive then keeps that history.
`

const archiveUnlockHelp = `Usage: kevy archive unlock URL [flags]

Removes the lock that archive-lock-time has stored in the archive. A waiting PAST.FORGET then erases at once.
Restart the servers with a shorter setting or without one first, because each stores its own lock again.
`

func archiveCommand() *command {
	verb := func(name, summary, help string, define func(*tool) (func() error, func() int)) *command {
		return &command{
			name: name, summary: summary, help: help, define: define, outputs: []jsonOutput{prints[[]archive.Catalog]("")},
			exitCodes: "Exit codes: 0 done, 1 not done, 2 a wrong flag.\n", readsArchives: true,
		}
	}
	editing := func(edit archiveEdit) func(*tool) (func() error, func() int) {
		return func(t *tool) (func() error, func() int) {
			return t.oneArchive, func() int { return t.runArchive(edit) }
		}
	}
	return &command{
		name: "archive", summary: "manage the continuous backup", help: archiveHelp,
		verbs: []*command{
			verb("list", "list the histories of an archive", archiveListHelp, editing(nil)),
			verb("use", "make a history the current one", archiveUseHelp, defineArchiveUse),
			verb("cancel-forget", "cancel a PAST.FORGET that waits", archiveCancelHelp, editing(archive.CancelForget)),
			verb("unlock", "remove the lock of archive-lock-time", archiveUnlockHelp, editing(archive.Unlock)),
			{
				name: "keygen", summary: "make a key for an encrypted archive", help: archiveKeygenHelp,
				exitCodes: "Exit codes: 0 done, 1 not done, 2 a wrong flag.\n", define: defineArchiveKeygen,
			},
		},
	}
}

// archiveEdit changes an archive.
type archiveEdit func(context.Context, archive.Store) error

func (t *tool) oneArchive() error {
	if t.flags.NArg() != 1 || t.flags.Arg(0) == "" {
		return errors.New("want one argument: the URL of the archive")
	}
	return nil
}

func defineArchiveUse(t *tool) (check func() error, run func() int) {
	var id int
	check = func() (err error) {
		if id, err = strconv.Atoi(t.flags.Arg(1)); err != nil || id < 1 || t.flags.NArg() != 2 {
			return errors.New("want two arguments: the URL of the archive, and a number that kevy archive list shows")
		}
		return nil
	}
	use := func(ctx context.Context, s archive.Store) error {
		return archive.Use(ctx, s, id, time.Now().UnixMilli())
	}
	return check, func() int { return t.runArchive(use) }
}

// runArchive applies an edit, which may be nil, and then lists the archive.
func (t *tool) runArchive(edit archiveEdit) int {
	ctx, place := t.archiveContext(), t.flags.Arg(0)
	if !isArchive(place) {
		return t.fail(fmt.Errorf("%s is not an archive: name the archive-url of a server", place))
	}
	url, _, err := archive.SplitHistory(source.Resolve(place))
	if err != nil {
		return t.fail(err)
	}
	store, err := archive.Open(ctx, url)
	if err == nil && edit != nil {
		err = edit(ctx, store)
	}
	if err != nil {
		return t.fail(err)
	}

	urls, catalogs, unread, err := source.Catalogs(ctx, url)
	if err != nil {
		return t.fail(err)
	}
	for _, note := range unread {
		fmt.Fprintln(t.stderr, "note:", note)
	}
	return t.print(catalogs, func() (out []byte) {
		for i, c := range catalogs {
			if len(urls) > 1 || urls[i] != url {
				out = fmt.Appendf(out, "%s:\n", urls[i])
			}
			out = append(out, describeCatalog(urls[i], c)...)
		}
		return out
	})
}

// describeCatalog describes the histories of the archive at a URL, and what needs a decision.
func describeCatalog(url string, c *archive.Catalog) []byte {
	out := []byte(source.DescribeHistories(c))
	if c.LockMS > 0 {
		out = fmt.Appendf(out, "The last %s are locked.\n", time.Duration(c.LockMS)*time.Millisecond)
	}
	for _, h := range c.Histories {
		if h.Forget != "" {
			out = fmt.Appendf(out, "By a PAST.FORGET of history %d, the archive %s.\n", h.ID, h.Forget)
		}
	}
	if c.Ambiguous {
		out = fmt.Appendf(out, "The archive is ambiguous, so a restore from %s refuses.\n%s\n", words.ForShell(url),
			source.HowToChoose(url))
	}
	return out
}
