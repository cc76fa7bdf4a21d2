package failover

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// The endings of the score's entries for a question.
const (
	isRight   = ": right"
	isRefused = ": refused with a true cause"
)

// lately returns any element, and most often one of the last few.
func lately[T any](rng *rand.Rand, all []T) T {
	if rng.IntN(3) > 0 {
		all = all[max(0, len(all)-6):]
	}
	return oneOf(rng, all)
}

func (m *moment) String() string {
	return fmt.Sprintf("%s (%d)", time.UnixMilli(m.ms).Format("15:04:05.000"), m.ms)
}

// question calls ask until it returns no error, or a refusal whose cause is true. Any other error
// may be that of a busy machine, and fails the test only if it lasts. question reports whether
// there was an answer, which the caller has to check.
func (s *clusterStorm) question(kind, what string, isTrue func(refusal string) bool, ask func() error) bool {
	s.t.Helper()
	var refusal error
	err := wait.Poll(group.Patience, func() error {
		if refusal = ask(); refusal != nil && !isTrue(refusal.Error()) {
			time.Sleep(2 * retryPause)
			return refusal
		}
		return nil
	})
	switch {
	case err != nil:
		s.t.Fatalf("%s %s is refused without a true cause: %v", kind, what, err)
	case refusal != nil:
		s.score.add(kind + isRefused)
	}
	return refusal == nil
}

// rate counts an answer as right, unless there is an error.
func (s *clusterStorm) rate(kind, what string, wrong error) {
	s.t.Helper()
	if wrong != nil {
		s.t.Errorf("%s %s is wrong: %v", kind, what, wrong)
	} else {
		s.score.add(kind + isRight)
	}
}

// namesOneOf returns a function that reports whether a text has any of the words.
func namesOneOf(words []string) func(string) bool {
	return func(text string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(text, w) })
	}
}

func differs(block int, got, want string) error {
	if got == want {
		return nil
	}
	return fmt.Errorf("the key %s of slot %d is %q, and should be %q", keyOfBlock(block), slotOfKey(block), got, want)
}

// wrongKeys compares the keys with the chronicle.
func (s *clusterStorm) wrongKeys() (err error) {
	for block := range blocks {
		err = errors.Join(err, differs(block, s.get(block), s.version(block).value))
	}
	return err
}

func (s *clusterStorm) checkKeys(when string) {
	s.t.Helper()
	if err := s.wrongKeys(); err != nil {
		s.t.Errorf("%s: %v", when, err)
	}
}

// checkPast asks PAST.AT for some keys at some moments.
func (s *clusterStorm) checkPast() {
	for range 2 {
		m := lately(s.dice, s.moments[1:])
		for _, block := range s.dice.Perm(blocks)[:blocks/2] {
			key, value := keyOfBlock(block), ""
			causes := s.causes(onlySlot(slotOfKey(block)), m, false)
			what := fmt.Sprintf("of slot %d at %s, with the causes %q,", slotOfKey(block), m, causes)
			if s.question("PAST.AT", what, namesOneOf(causes), func() (err error) {
				value, err = s.send(key, []string{"PAST.AT", fmt.Sprint(m.ms), "GET", key})
				return err
			}) {
				s.rate("PAST.AT", what, differs(block, value, m.versions[block].value))
			}
		}
	}
}

// checkUndo takes back a batch, and then one write of a batch. A key that has changed since stays.
func (s *clusterStorm) checkUndo() {
	for _, oneKey := range []bool{false, true} {
		b := lately(s.dice, s.batches)
		selected, slots, prefix := b.blocks, slot.All(), loadPrefix
		if oneKey {
			selected, slots, prefix = b.blocks[:1], onlySlot(slotOfKey(b.blocks[0])), keyOfBlock(b.blocks[0])
		}
		causes, began := s.causes(slots, b.since, true), time.Now()
		what := fmt.Sprintf("of %s with the prefix %s since %s, with the causes %q,", b.client, prefix, b.since, causes)
		if !s.question("undo", what, namesOneOf(causes), func() error {
			_, err := s.kevy("undo", "--yes", "--client", b.client, "--since", fmt.Sprint(b.since.ms), "--prefix", prefix,
				"--addr", oneOf(s.dice, s.awake()).Addr())
			logStep(s.t, "undo of %s with the prefix %s: %v", b.client, prefix, cmp.Or(err, errors.New("done")))
			return err
		}) {
			s.checkKeys("after a refused undo")
			continue
		}

		for _, block := range selected {
			if v := s.version(block); v.batch == b {
				s.set(block, v.former, began)
				s.score.add("undo: keys taken back")
			}
		}
		s.rate("undo", what, s.wrongKeys())
	}
	s.mark(false)
}

// checkClusterRestore restores all groups to the newest time, and to some moment.
func (s *clusterStorm) checkClusterRestore() {
	const kind = "restore --cluster"
	for _, m := range []*moment{s.present(), lately(s.dice, s.moments[1:])} {
		args, what := append([]string{"restore", "--cluster", "--json"}, s.sources()...), "to the newest time"
		if m != s.present() {
			args, what = append(args, "--time", fmt.Sprint(m.ms)), "to "+m.String()
		}
		result, dir := new(restored), s.newDir()
		if s.question(kind, what, func(refusal string) bool { return s.lacks(m, refusal) }, func() error {
			text, err := output(s.binary, append(args, "--to", dir)...)
			return cmp.Or(err, json.Unmarshal(text, result))
		}) {
			keys, err := s.restoredKeys(result)
			for block := 0; block < blocks && err == nil; block++ {
				err = differs(block, strings.Join(keys[dbKey(0, keyOfBlock(block))], " "), m.versions[block].value)
			}
			s.rate(kind, what, err)
		}
		must(s.t, os.RemoveAll(dir))
	}
}

// sources returns the flags that name the archive, once it has reached the last moment. Without an
// archive they name the directories of the primaries.
func (s *clusterStorm) sources() (flags []string) {
	for _, l := range s.living() {
		if s.archive == "" {
			flags = append(flags, "--from", l.WaitPrimary().Dir)
			continue
		}
		s.waitFor("the archive of "+l.String(), func() bool {
			if s.archiveInfo(l, "archive_time")*1000 > s.present().ms {
				return true
			}
			time.Sleep(retryPause)
			return false
		})
	}
	if s.archive == "" {
		return flags
	}
	s.archivedMS = s.present().ms
	return []string{"--from", s.archive}
}

// archiveInfo returns a number in the primary's INFO, once that number is not 0.
func (s *clusterStorm) archiveInfo(l *life, field string) (n int64) {
	s.t.Helper()
	s.waitFor(field+" of "+l.String(), func() bool {
		reply, _ := l.WaitPrimary().Do("INFO", "persistence") // a failover may close the connection
		_, rest, _ := strings.Cut(reply.Text(), "\n"+field+":")
		_, err := fmt.Sscan(rest, &n)
		return err == nil && n != 0
	})
	return n
}

var missingSlot = regexp.MustCompile(`is missing: .*?the slots (\d+)`)

// lacks reports whether the refusal of a restore names slots that no source has at a moment.
func (s *clusterStorm) lacks(m *moment, refusal string) bool {
	var missing slot.Set
	for l, slots := range m.owners {
		if l.endedMS != 0 && (s.archive == "" || l.archivedMS < m.ms) {
			missing = missing.Union(slots)
		}
	}
	if named := missingSlot.FindStringSubmatch(refusal); named != nil {
		first, err := strconv.Atoi(named[1])
		return err == nil && missing.Has(first)
	}
	return missing == slot.All() && strings.Contains(refusal, "no group has a state at that time")
}
