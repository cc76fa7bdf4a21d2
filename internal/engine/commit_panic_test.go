package engine_test

import (
	"bytes"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// errInjected is what tests panic with.
var errInjected = errors.New("injected")

// panicky is a command that panics in its planner, after it has planned an effect.
var panicky = &command.Command{
	Name: "panicky", FirstKey: 1, LastKey: 1, Step: 1, Flags: command.Write,
	Plan: func(c *command.Ctx) {
		c.Emit(effect.Set, c.Args[1], []byte("half"))
		panic(errInjected)
	},
}

// half is a command whose group panics when one of its two effects is logged and folded.
var half = &command.Command{
	Name: "half", FirstKey: 1, LastKey: 1, Step: 1, Flags: command.Write,
	Plan: func(c *command.Ctx) {
		c.Emit(effect.Set, c.Args[1], []byte("half"))
		c.Emit(effect.Set, c.Args[1], []byte("whole"))
		c.Planned()[0].Marks = []command.Mark{panicMark{}}
	},
}

type panicMark struct{}

func (panicMark) Set(*state.Keyspace, *effect.Effect) { panic(errInjected) }

// panicListener panics in one of its methods.
type panicListener struct{ touched, committed bool }

func (l *panicListener) Heard() bool { return true }

func (l *panicListener) Touched(*engine.Changes, int) {
	if l.touched {
		panic(errInjected)
	}
}

func (l *panicListener) Committed(*engine.Changes) {
	if l.committed {
		panic(errInjected)
	}
}

func words(line string) (args [][]byte) {
	for w := range strings.FieldsSeq(line) {
		args = append(args, []byte(w))
	}
	return args
}

// panicStore is a store with the parts that inject panics.
type panicStore struct {
	*gate.Store
	l  *panicListener
	fs *faultfs.FS
}

// ctx returns a context for a command line. The first word names the command, unless one is given.
func (s *panicStore) ctx(line string, cmd *command.Command) *command.Ctx {
	c := s.E.NewCtx()
	c.Args, c.W, c.Cmd = words(line), new(resp.Writer), cmd
	if cmd == nil {
		c.Cmd, _ = command.Resolve(c.Args)
	}
	return c
}

// panics are the places under a shard's lock where code from outside can panic, without a change
// being under way.
var panics = map[string]func(s *panicStore){
	"planner": func(s *panicStore) { s.E.Run(s.ctx("panicky a", panicky), new(engine.Ticket)) },
	"planner in a transaction": func(s *panicStore) {
		s.E.Exec(s.ctx("exec", nil), []engine.Queued{
			{Cmd: command.Lookup([]byte("set")), Args: words("set a 2")}, {Cmd: panicky, Args: words("panicky b")},
		}, nil, new(engine.Ticket), nil)
	},
	"check in a transaction": func(s *panicStore) {
		c := s.ctx("exec", nil)
		c.Permit = func(*command.Command, [][]byte) string { panic(errInjected) }
		s.E.Exec(c, []engine.Queued{{Cmd: command.Lookup([]byte("set")), Args: words("set a 2")}}, nil,
			new(engine.Ticket), nil)
	},
	"script": func(s *panicStore) {
		c := s.ctx("set a 2", nil)
		_ = s.E.Script(c, new(engine.Ticket), func() error {
			if err := c.Nested(c, nil); err != nil {
				return err
			}
			panic(errInjected)
		})
	},
	"update": func(s *panicStore) {
		_ = s.E.Update(s.ctx("flushall", nil), new(engine.Ticket), nil, func(run func() error) error {
			if err := run(); err != nil {
				return err
			}
			panic(errInjected)
		})
	},
	"listener, touched": func(s *panicStore) {
		s.l.touched = true
		s.E.Run(s.ctx("set a 2", nil), new(engine.Ticket))
	},
	"listener, committed": func(s *panicStore) {
		s.l.committed = true
		s.E.Run(s.ctx("set a 2", nil), new(engine.Ticket))
	},
	"listener, transaction": func(s *panicStore) {
		s.l.committed = true
		s.E.Exec(s.ctx("exec", nil), []engine.Queued{{Cmd: command.Lookup([]byte("set")), Args: words("set a 2")}}, nil,
			new(engine.Ticket), nil)
	},
	"listener, flushall in a transaction": func(s *panicStore) {
		s.l.committed = true
		s.E.Exec(s.ctx("exec", nil), []engine.Queued{
			{Cmd: command.Lookup([]byte("flushall")), Args: words("flushall")},
			{Cmd: command.Lookup([]byte("set")), Args: words("set a 2")},
		}, nil, new(engine.Ticket), nil)
	},
	"waiter's check": func(s *panicStore) {
		s.wait(func(w *engine.Waiter) { w.Permit = func(*command.Command, [][]byte) string { panic(errInjected) } })
	},
	"waiter's claim": func(s *panicStore) {
		s.wait(func(w *engine.Waiter) { w.Claim = func() bool { panic(errInjected) } })
	},
	"waiter's end": func(s *panicStore) {
		s.wait(func(w *engine.Waiter) { w.Done = func(*engine.Waiter) { panic(errInjected) } })
	},
	"waiter's planner": func(s *panicStore) { s.wait(func(*engine.Waiter) { s.l.touched = true }) },
	"snapshot": func(s *panicStore) {
		s.fs.Inject(func(op faultfs.Op) error {
			if strings.Contains(op.Path, "snapshots/") {
				panic(errInjected)
			}
			return nil
		})
		defer s.fs.Inject(nil)
		if s.E.Snapshots().Save() != nil {
			panic(errInjected)
		}
	},
}

// wait makes a client wait for a list, and another one push to it.
func (s *panicStore) wait(with func(*engine.Waiter)) {
	s.E.RunBlocking(s.ctx("blpop list 0", nil), new(engine.Ticket), func() *engine.Waiter {
		return &engine.Waiter{Done: func(*engine.Waiter) {}}
	})
	s.E.RunBlocking(s.ctx("blpop list2 0", nil), new(engine.Ticket), func() *engine.Waiter {
		w := &engine.Waiter{Done: func(*engine.Waiter) {}}
		with(w)
		return w
	})
	s.E.Run(s.ctx("rpush list2 x", nil), new(engine.Ticket))
}

// TestPanicReleasesLocks panics wherever code from outside runs under a shard's lock. The locks are
// released, the state matches the log, and everything continues.
func TestPanicReleasesLocks(t *testing.T) {
	for name, do := range panics {
		t.Run(name, func(t *testing.T) {
			base := crashfs.New()
			fs := faultfs.New(base)
			s := &panicStore{gate.Open(t, fs, 2, &gate.Clock{MS: 1_800_000_000_000}), &panicListener{}, fs}
			s.E.Listen(s.l)
			s.E.SetWanted(engine.WantKeys)
			s.Do(gate.Wide("1"))
			s.Do("SET a 1")
			func() {
				defer func() {
					if recover() == nil {
						t.Error("no panic came")
					}
				}()
				do(s)
			}()
			*s.l = panicListener{}
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				s.Do(gate.Wide("2"))
				s.Do("MULTI ; SET b 1 ; INCR b")
			}()
			select {
			case <-ended:
			case <-time.After(20 * time.Second):
				t.Fatal("a lock is held")
			}
			live := s.Digest()
			s.Close()
			r := gate.Open(t, base.KillClone(), 2, s.Clock)
			if got := r.Digest(); got != live {
				t.Errorf("restarted %q, live %q", got, live)
			}
			r.Close()
		})
	}
}

// TestPanicAmidChangeEnds: a panic while a group is half logged and folded ends the process. The
// next start has nothing of the group.
func TestPanicAmidChangeEnds(t *testing.T) {
	const variable = "KEVY_TEST_PANIC_DIR"
	open := func(dir string) *gate.Store {
		e, _, err := engine.Open(engine.Options{Log: log.Options{FS: vfs.OS(), Dir: dir, Shards: 1}})
		if err != nil {
			t.Fatal(err)
		}
		return gate.Over(t, e, vfs.OS(), nil)
	}
	if dir := os.Getenv(variable); dir != "" {
		s := &panicStore{Store: open(dir)}
		s.Do("SET a 1")
		defer func() { _ = recover() }() // as a server does
		s.E.Run(s.ctx("half a", half), new(engine.Ticket))
		return
	}
	dir := filepath.ToSlash(filepath.Join(t.TempDir(), "d"))
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, "-test.run", "^TestPanicAmidChangeEnds$")
	cmd.Env = append(os.Environ(), variable+"="+dir)
	out, err := cmd.CombinedOutput()
	if err == nil || !bytes.Contains(out, []byte("panic amid a change of the state: injected")) {
		t.Fatalf("the process ended with %v:\n%s", err, out)
	}
	s := open(dir)
	if got := s.Do("GET a"); got != "$1\r\n1\r\n" {
		t.Errorf("after the restart: %q", got)
	}
	s.Close()
}

// lockers are functions that take locks which their callers release.
var lockers = []string{
	"lock", "lockOne", "lockWide", "lockFor", "begin", "lockShardOf", "finish", "serveAndUnlock",
	"LockFor", "lockContext", "lockUnless",
}

// TestLocksAreDeferred: every function that locks a shard defers the release, so that a panic
// releases the lock.
func TestLocksAreDeferred(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			var body *ast.BlockStmt
			switch f := n.(type) {
			case *ast.FuncDecl:
				if slices.Contains(lockers, f.Name.Name) {
					return false
				}
				body = f.Body
			case *ast.FuncLit:
				body = f.Body
			default:
				return true
			}
			locks, releases := ownLocks(body)
			found += locks
			if locks > releases {
				t.Errorf("%s: %d locks, %d deferred releases", set.Position(n.Pos()), locks, releases)
			}
			return true
		})
	}
	if found < 20 {
		t.Errorf("found %d places that lock shards", found)
	}
}

// ownLocks counts the calls in a function that lock shards, and the deferred calls that release
// them. It does not look into functions within that function.
func ownLocks(body *ast.BlockStmt) (locks, releases int) {
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.DeferStmt:
			ast.Inspect(n, func(n ast.Node) bool {
				if c, ok := n.(*ast.CallExpr); ok {
					if name, on := called(c); name == "unlock" || name == "finish" && on != "txns" || name == "Unlock" && on == "sh" {
						releases++
					}
				}
				return true
			})
			return false
		case *ast.CallExpr:
			name, on := called(n)
			if name != "finish" && slices.Contains(lockers, name) && on != "checkpoint" && on != "txns" ||
				name == "Lock" && on == "sh" {
				locks++
			}
		}
		return true
	})
	return locks, releases
}

// called returns the name of the method that c calls and the name of the receiver. For a mutex it
// returns the name of the mutex's owner.
func called(c *ast.CallExpr) (name, on string) {
	f, ok := c.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	x := f.X
	if m, ok := x.(*ast.SelectorExpr); ok && m.Sel.Name == "mu" {
		x = m.X
	}
	switch x := x.(type) {
	case *ast.Ident:
		return f.Sel.Name, x.Name
	case *ast.SelectorExpr:
		return f.Sel.Name, x.Sel.Name
	}
	return f.Sel.Name, ""
}
