package whole

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestLongRepliesDuringSnapshots(t *testing.T) {
	tier.Long(t)
	s := start(t, today(t), newDir(t))
	keys := s.fill()
	for range 10 {
		keys = s.overlap(keys)
	}
	s.mustHave(keys)
	s.Do("SAVE")
	s.stop()
	start(t, today(t), s.Dir).mustHave(keys)
}

// buildFaulty builds today's kevy with an arena that freezes writable blocks.
func buildFaulty(t *testing.T) string {
	const (
		right = "p.cohorts.epoch < a.pins.newest {\n\t\tp.cohorts = a.pins.addCohort(p.cohorts)"
		wrong = "p.cohorts.epoch != a.pins.epoch {\n\t\tp.cohorts = a.pins.addCohort(nil)"
	)
	file, err := filepath.Abs("../../../internal/arena/cohort.go")
	must(t, err)
	source, err := os.ReadFile(file)
	must(t, err)
	if strings.Count(string(source), right) != 1 {
		t.Fatalf("%s does not have %q once", file, right)
	}

	dir := t.TempDir()
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {file: dir + "/cohort.go"}})
	must(t, err)
	must(t, os.WriteFile(dir+"/cohort.go", []byte(strings.Replace(string(source), right, wrong, 1)), 0o600))
	must(t, os.WriteFile(dir+"/overlay.json", overlay, 0o600))
	build := exec.Command("go", "build", "-overlay", dir+"/overlay.json", "-o", dir+"/kevy", "../../../cmd/kevy")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir + "/kevy"
}

// TestDamagedViewStaysInside compiles all packages again.
func TestDamagedViewStaysInside(t *testing.T) {
	tier.Full(t)
	faulty := buildFaulty(t)
	for name, line := range map[string]string{
		"snapshot":         "kevy cli -p PORT SAVE",
		"snapshot at stop": "kevy cli -p PORT SHUTDOWN SAVE",
		"copy for Redis":   "redis-cli -p PORT --rdb COPY",
		"scan":             `kevy cli -p PORT FEED.SCAN 0 ""`,
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t, faulty, newDir(t), "--shards", "1")
			proc.ExpectDifference(s.Dir)
			keys := s.loseKeys()
			shell(t, 0, strings.NewReplacer("PORT", fmt.Sprint(s.Port), "COPY", newDir(t)).Replace(line)+" || true")

			wait.For(t, "the server exits", s.Exited)
			if err := s.Stop(); err == nil || !strings.Contains(s.Log(), "the keys in memory are inconsistent") {
				t.Fatalf("the server has ended with %v:\n%s", err, s.Log())
			}
			shell(t, 0, "kevy verify --deep "+s.Dir)
			start(t, today(t), s.Dir).mustHave(keys)
		})
	}
}

// TestWayBack follows the commands that kevy verify prints for a directory that has lost keys.
func TestWayBack(t *testing.T) {
	old := start(t, losingRelease.Build(t), newDir(t))
	proc.ExpectDifference(old.Dir)
	keys := old.loseKeys()
	old.Do("SAVE")
	old.stop()

	// A later snapshot inherits the loss, and a lost key gets another type.
	s := start(t, today(t), old.Dir)
	lost := s.missing(keys)
	s.Do("RPUSH", lost[0], "a", "b")
	s.Do("SAVE")
	keys = append(keys, s.set("later:", 3)...)

	out := shell(t, 4, "kevy verify --deep "+s.Dir)
	advice := regexp.MustCompile(`(?m)^  kevy .*`).FindAllString(out, -1)
	if len(advice) != 3 {
		t.Fatalf("want commands that restore, list and write back:\n%s", out)
	}

	dir := newDir(t)
	if out = shell(t, 0, strings.Replace(advice[0], "NEWDIR", dir, 1)); !strings.Contains(out, lost[0]) {
		t.Errorf("the restore does not name the key that has another type:\n%s", out)
	}
	restored := start(t, today(t), dir)
	restored.mustHave(keys)

	out = shell(t, min(len(lost)-1, 1)*4, advice[1])
	if want := fmt.Sprintf("\n%d added, 0 removed, 0 changed", len(lost)-1); !strings.Contains(out, want) {
		t.Errorf("want %q:\n%s", want, out)
	}
	for range 2 {
		shell(t, 0, fmt.Sprint(advice[2], " -p ", s.Port))
	}
	shell(t, 0, advice[1])
	if got, want := s.Do("PREFIX.DIGEST", "").String(), restored.Do("PREFIX.DIGEST", "").String(); got != want {
		t.Errorf("the server has %s, and the restore %s", got, want)
	}
}

// TestAuditAfterUpgrade lets the audit find what a release has lost.
func TestAuditAfterUpgrade(t *testing.T) {
	tier.Full(t)
	old := start(t, losingRelease.Build(t), newDir(t), "--shards", "1")
	proc.ExpectDifference(old.Dir)

	// The audit's share of the CPU pays for about one range of keys a minute. So a key of the first
	// range must be lost, and the orders sort before the users.
	keys := old.loseKeys()
	wait.For(t, "an order is lost", func() bool {
		keys = old.overlap(keys)
		return slices.ContainsFunc(old.missing(keys), func(key string) bool { return strings.HasPrefix(key, "order:") })
	})
	old.Do("SAVE")
	old.stop()

	s := start(t, today(t), old.Dir)
	wait.For(t, "the audit finds the loss", func() bool {
		s.Do("PREFIX.DIGEST", "") // a busy server audits sooner
		return s.Info("audit_status") == "differs"
	})
	shell(t, 4, regexp.MustCompile(`run="(.*?)"`).FindStringSubmatch(s.Log())[1])

	// The finding and its evidence survive a restart without history.
	s.stop()
	s = start(t, today(t), s.Dir, "--history-keep-time", "0", "--snapshot-keep", "1")
	s.Do("SAVE")
	if got := s.Info("audit_status"); got != "differs" {
		t.Errorf("audit_status is %s after a restart", got)
	}
	shell(t, 4, "kevy verify --deep "+s.Dir)
}

func TestAuditOfSoundStore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := start(t, today(t), newDir(t))
	s.set("k", 100)
	if got := s.Info("audit_status"); got != "none" {
		t.Fatalf("audit_status is %q before the first snapshot", got)
	}
	s.Do("SAVE")
	wait.For(t, "all keys are compared", func() bool { return s.Info("audit_covered_perc") == "100" })
	if s.Info("audit_status") != "ok" || s.Info("audit_snapshot") != s.Info("snapshot_last_id") {
		t.Error(s.Do("INFO", "persistence").Text())
	}
}
