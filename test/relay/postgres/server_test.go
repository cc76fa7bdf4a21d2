package postgres

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/test/relay/daemon"
)

// The role app needs no password and is no superuser. Each other role has one way to log in.
const (
	hostRules = `
local   all all                 trust
local   replication all         trust
hostssl all certified 127.0.0.1/32 cert map=certified
host    all scram     127.0.0.1/32 scram-sha-256
host    all app,other 127.0.0.1/32 trust
`
	password = "p@ss w+rd/:%?"
)

var setup = []string{
	"CREATE ROLE app LOGIN",
	"CREATE ROLE other LOGIN",
	"CREATE ROLE certified LOGIN IN ROLE app",
	"CREATE ROLE scram LOGIN IN ROLE app PASSWORD '" + password + "'",
	// This collation does not sort by bytes.
	"CREATE DATABASE shop OWNER app TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'",
}

// server is the PostgreSQL of all tests. Its Unix socket is in dir.
type server struct {
	bin, dir  string
	data      string // the directory in dir
	port      int
	cert, key string // of the server, of the role certified, and the CA of both
	process   *daemon.Process
}

var (
	pg      server
	pgOnce  sync.Once
	errInit error
)

func TestMain(m *testing.M) {
	code := proc.Main(m)
	if pg.process != nil {
		pg.process.End(syscall.SIGQUIT)
	}
	_ = os.RemoveAll(pg.dir)
	os.Exit(code)
}

// needServer starts the server, unless it runs.
func needServer(t testing.TB) {
	t.Helper()
	installed, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	initdb, err := exec.LookPath("initdb")
	if err != nil && len(installed) == 0 {
		daemon.Missing(t, "PostgreSQL is not installed: apt-get install postgresql")
	}
	if err != nil {
		initdb = installed[len(installed)-1]
	}
	if initdb, err = filepath.EvalSymlinks(initdb); err != nil { // the other programs are beside it
		t.Fatal(err)
	}
	pgOnce.Do(func() { errInit = pg.create(t, filepath.Dir(initdb)) })
	if errInit != nil {
		t.Fatal(errInit)
	}
}

func (s *server) create(t testing.TB, bin string) (err error) {
	s.bin, s.data = bin, "data"
	if s.port, err = proc.FreePort(); err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp("", "kevy-pg"); err != nil { //nolint:usetesting // outlives the test
		return err
	}
	certFile, keyFile := proc.Certificate(t)
	cert, _ := os.ReadFile(certFile)
	key, _ := os.ReadFile(keyFile)
	s.cert, s.key = filepath.Join(s.dir, "cert.pem"), filepath.Join(s.dir, "key.pem")
	files := map[string]string{
		"cert.pem": string(cert), "key.pem": string(key), "hba.conf": hostRules, "ident.conf": "certified kevy certified\n",
	}
	for name, content := range files {
		err = cmp.Or(err, os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600))
	}
	if err := cmp.Or(err, daemon.HandOver(s.dir)); err != nil {
		return err
	}

	initdb := daemon.Command(s.dir, filepath.Join(bin, "initdb"),
		"-D", s.data, "-U", "postgres", "-E", "UTF8", "--no-locale", "--no-sync")
	if out, err := initdb.CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w\n%s", err, out)
	}
	if err := s.start(); err != nil {
		return err
	}
	for _, statement := range setup {
		if _, err := s.exec("postgres", "postgres", statement); err != nil {
			return err
		}
	}
	return nil
}

func (s *server) start() (err error) {
	cmd := daemon.Command(s.dir, filepath.Join(s.bin, "postgres"),
		"-D", s.data, "-h", "127.0.0.1", "-p", strconv.Itoa(s.port), "-k", s.dir,
		"--hba_file="+s.dir+"/hba.conf", "--ident_file="+s.dir+"/ident.conf",
		"--ssl=on", "--ssl_cert_file="+s.cert, "--ssl_key_file="+s.key, "--ssl_ca_file="+s.cert)
	s.process, err = daemon.Start(cmd, func() error {
		_, err := s.exec("postgres", "postgres", "SELECT")
		return err
	})
	return err
}

// crash ends the server's processes without a checkpoint, and starts it again.
func (s *server) crash(t testing.TB) {
	s.process.End(syscall.SIGQUIT)
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
}

func (s *server) addr() string { return fmt.Sprint("127.0.0.1:", s.port) }

func (s *server) connect(user, database string) (*pgconn.PgConn, error) {
	return pgconn.Connect(context.Background(),
		fmt.Sprintf("host=%s port=%d user=%s dbname=%s", s.dir, s.port, user, database))
}

// exec runs statements, and returns the rows of the last one.
func (s *server) exec(user, database, statements string) ([][][]byte, error) {
	conn, err := s.connect(user, database)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.Background())
	results, err := conn.Exec(context.Background(), statements).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", statements, err)
	}
	return results[len(results)-1].Rows, nil
}

// query runs statements as the role app.
func query(t testing.TB, format string, args ...any) [][][]byte {
	t.Helper()
	rows, err := pg.exec("app", "shop", fmt.Sprintf(format, args...))
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// wantRows compares the result of a query, in the form "[[a b] [c d]]".
func wantRows(t testing.TB, want, format string, args ...any) {
	t.Helper()
	if got := fmt.Sprintf("%s", query(t, format, args...)); got != want {
		t.Errorf("%s\n got %.500s\nwant %.500s", fmt.Sprintf(format, args...), got, want)
	}
}
