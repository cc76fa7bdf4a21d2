package cli

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"text/tabwriter"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/vfs"
)

// checkCluster refuses flags that do not go with --cluster.
func (o *restoreOptions) checkCluster(point history.Point) error {
	if _, isTime := point.Time(); !isTime && !point.IsLatest() {
		return errors.New("--cluster goes with --time or --latest: only times are common to all groups")
	}
	if o.rebuild || o.follow {
		return errors.New("--cluster does not go with --rebuild-manifest or --follow")
	}
	if slices.ContainsFunc(o.places, isServer) {
		return errors.New("--cluster restores from archives or data directories, not from a server")
	}
	return nil
}

// restoreCluster runs kevy restore --cluster.
func (t *tool) restoreCluster(o *restoreOptions, point history.Point) int {
	options := history.ClusterOptions{
		To: vfs.AbsPath(o.to), Prefix: []byte(o.prefix), DB: o.db.n, KeepExpired: o.keepExpired, DryRun: o.dryRun,
		Meter: &t.meter, Memory: t.accountForRestore(),
	}
	options.TimeMS, _ = point.Time()
	for _, place := range o.places {
		groups, unread, done, err := source.OpenGroups(t.archiveContext(), place, point, t.sayWaiting)
		if err != nil {
			return t.fail(err)
		}
		defer done()
		options.From = append(options.From, groups...)
		options.Unread = append(options.Unread, unread...)
	}

	stop := t.watch()
	interrupt, restored := t.exitOnSignal()
	options.Interrupt = interrupt
	res, err := history.RestoreCluster(options)
	restored()
	stop()
	if err != nil {
		return t.fail(adviseOnMemory(err))
	}
	return t.print(res, func() []byte { return describeCluster(o, res) })
}

// describeCluster says what was restored, with a line for each group.
func describeCluster(o *restoreOptions, res *history.RestoredCluster) []byte {
	var keys, overdue int
	var table, notes bytes.Buffer
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "GROUP\tSLOTS\tKEYS\tFROM")
	for _, g := range res.Groups {
		count := fmt.Sprint(g.Keys)
		if res.DryRun {
			count = "-"
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\n", g.Group, g.Slots.Len(), count, g.From)
		keys, overdue = keys+g.Keys, overdue+g.Overdue
		if g.ArchiveEndMS != 0 {
			fmt.Fprintf(&notes, "The archive of %s ends at %s.\n", g.Group, history.FormatMS(g.ArchiveEndMS))
		}
		for _, note := range append(g.Notes, g.Found...) {
			fmt.Fprintf(&notes, "note: group %s: %s\n", g.Group, note)
		}
	}
	_ = w.Flush() // a buffer takes everything
	for _, note := range res.Notes {
		fmt.Fprintf(&notes, "note: %s\n", note)
	}

	when := history.FormatMS(res.TimeMS)
	if res.DryRun {
		return fmt.Appendf(nil, "The cluster at %s:\n\n%s%snothing was restored: --dry-run\n", when, &table, &notes)
	}
	out := fmt.Appendf(nil, "Restored %s into %s, as they were at %s.\n\n%s%s%s",
		counted(int64(keys), "key"),
		words.ForShell(o.to), when,
		&table, &notes, describeOverdue(overdue, o.keepExpired))
	first := res.Groups[0].Group
	return fmt.Appendf(out, "\nStart one node of each group with its directory and a new etcd, and the other nodes with "+
		"empty directories:\n  kevy --dir %s --cluster-enabled yes --cluster-group %s --cluster-nodes ...\n",
		words.ForShell(filepath.Join(o.to, first)), first)
}
