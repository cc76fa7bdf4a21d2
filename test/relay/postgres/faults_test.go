package postgres

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/postgres"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	relaytest "github.com/kevydb/kevy/test/relay"
	"github.com/kevydb/kevy/test/relay/daemon"
	"github.com/kevydb/kevy/test/relay/trial"
)

// addTrigger gives a table a trigger, and returns the function that drops it.
func addTrigger(t testing.TB, table, when, how, body string) (drop func()) {
	query(t, `CREATE FUNCTION %[1]s_f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN %[4]s; RETURN NULL; END $$;
		CREATE TRIGGER t AFTER %[2]s ON %[1]s %[3]s EXECUTE FUNCTION %[1]s_f()`, table, when, how, body)
	return func() { query(t, "DROP FUNCTION %s_f CASCADE", table) }
}

// addFaults sets the faults of a destination.
func addFaults(d *sinktest.Destination, name string) {
	d.LosePosition = func(t testing.TB, _ string) { query(t, "DELETE FROM %s_position", name) }
	d.Backup = func(t testing.TB, _ string) func() {
		query(t, "CREATE TABLE %[1]s_backup AS TABLE %[1]s_position", name)
		return func() {
			query(t, "LOCK %[1]s_position; DELETE FROM %[1]s_position; INSERT INTO %[1]s_position TABLE %[1]s_backup", name)
		}
	}
	d.Misconfigure = func(t testing.TB) func() {
		query(t, "CREATE SEQUENCE %[1]s_s MAXVALUE 2; SELECT setval('%[1]s_s', 2)", name)
		return addTrigger(t, name, "INSERT OR UPDATE", "FOR EACH ROW", "PERFORM nextval('"+name+"_s')")
	}
	d.Limit = func(t testing.TB) func() {
		return addTrigger(t, name, "INSERT", "REFERENCING NEW TABLE AS added",
			fmt.Sprintf("IF (SELECT count(*) FROM added) > %d THEN RAISE query_canceled; END IF", sinktest.LimitedEvents))
	}
	d.Unique = func(t testing.TB) { query(t, "CREATE UNIQUE INDEX ON %s (value)", name) }
}

// A consumer has deleted all events, and somebody the position.
func TestLostPositionOfAnEmptyTable(t *testing.T) {
	r := start(t, sink.Changes)
	r.MustCommit("1", r.Set(0, "a", "1"))
	query(t, "DELETE FROM %[1]s; DROP TABLE %[1]s_position", r.Name)
	r.Successor().MustCheck(sink.Lost).MustClaim(sink.Lost)
}

// These errors have the codes of bad data. Only the last one depends on the data.
func TestTriggerThatFails(t *testing.T) {
	for body, class := range map[string]error{
		"RAISE 'no audit table'":                         sink.ErrPermanent,
		"RAISE unique_violation":                         sink.ErrPermanent,
		"PERFORM 1 / (NEW.db * 0)":                       sink.ErrPermanent,
		"IF NEW.key = 'a' THEN RAISE 'not this'; END IF": sink.ErrRejected,
	} {
		r := start(t, sink.Documents)
		r.MustCommit("1", r.Set(0, "a", "1"), r.Set(0, "b", "1"))
		addTrigger(t, r.Name, "INSERT OR UPDATE", "FOR EACH ROW", body)
		trial.WantError(t, r.Commit("2", r.Set(0, "a", "2")), class, "")
	}
}

func TestFlushOutlastsStatementTimeout(t *testing.T) {
	s := relaytest.NewScenario(t, system, sink.Documents)
	s.To.URL += "&options=-c%20statement_timeout%3D700"
	s.Do("SET a 1")
	s.Start()
	s.AwaitKeys()
	addTrigger(t, s.Name, "DELETE", "FOR EACH ROW", "PERFORM pg_sleep(0.8)")
	s.Do("FLUSHALL")
	s.AwaitKeys()
}

// The server never has a duplicate, until the last step.
func TestUniqueField(t *testing.T) {
	for name, setup := range map[string]string{
		"index":    "CREATE UNIQUE INDEX ON %s (lower(value->>'email')) WHERE type = 'hash'",
		"not null": "ALTER TABLE %s ADD email text GENERATED ALWAYS AS (value->>'email') STORED NOT NULL UNIQUE",
		"foreign key": `CREATE UNIQUE INDEX ON %[1]s ((value->>'email')); CREATE TABLE %[1]s_notes
			(key text, db integer, FOREIGN KEY (key, db) REFERENCES %[1]s ON DELETE CASCADE);
			INSERT INTO %[1]s_notes VALUES ('user:2', 0)`,
	} {
		t.Run(name, func(t *testing.T) {
			s := relaytest.NewScenario(t, system, sink.Documents)
			s.Do("HSET user:tmp email a", "HSET user:2 email b", "HSET user:3 email c")
			s.Start()
			s.AwaitKeys()
			query(t, setup, s.Name)
			s.Do("RENAME user:tmp user:1")
			s.AwaitKeys()
			s.Do("MULTI", "HSET user:1 email b", "HSET user:2 email a", "EXEC")
			s.AwaitKeys()

			// The relay reads user:1 as it is now, long before the feed brings the change of the others.
			s.Kill()
			s.Do(slices.Repeat([]string{"HINCRBY user:1 n 1"}, 4200)...)
			s.Do("MULTI", "HSET user:1 email c", "HSET user:3 email a", "HSET user:2 email b", "EXEC")
			s.Start()
			s.AwaitKeys()
			if name == "foreign key" {
				wantRows(t, "[[user:2]]", "SELECT key FROM %s_notes", s.Name)
			}

			// The old rows stay during a new copy.
			s.Do("SWAPDB 0 1", "SELECT 1")
			s.AwaitKeys()

			s.Do("HSET user:4 email a")
			if code := s.AwaitExit(); code != 5 || !s.Logged(`"user:4"`) {
				t.Errorf("a real duplicate gives exit code %d", code)
			}
		})
	}
}

// The first host is a standby.
func TestSeveralHosts(t *testing.T) {
	needServer(t)
	standby := pg
	var err error
	if standby.port, err = proc.FreePort(); err != nil {
		t.Fatal(err)
	}
	standby.data = "standby"
	backup := daemon.Command(pg.dir, filepath.Join(pg.bin, "pg_basebackup"), "-h", pg.dir, "-p", strconv.Itoa(pg.port),
		"-U", "postgres", "-D", standby.data, "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	defer os.RemoveAll(filepath.Join(pg.dir, standby.data))
	if out, err := backup.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := standby.start(); err != nil {
		t.Fatal(err)
	}
	defer standby.process.End(syscall.SIGQUIT)

	to := fmt.Sprintf("postgres://app@/shop?host=127.0.0.1,127.0.0.1&port=%d,%d", standby.port, pg.port)
	r := trial.Open(t, postgres.Kind, to, sinktest.NewName(), sink.Documents, nil).MustCheck("").MustClaim("")
	r.MustCommit("1", r.Set(0, "a", "1"))
}
