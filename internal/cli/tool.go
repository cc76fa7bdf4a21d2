package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/spare"
)

// tool is one run of a command that has no parser of its own.
type tool struct {
	streams

	name  string // shown in messages
	json  bool
	meter history.Meter

	memory *spare.Account // tests put it in the place of the system's memory

	flags          *pflag.FlagSet
	aliases        map[string]string // other names of flags
	overridable    []string          // see lastWins
	emptyIsDefault bool              // flags accept an empty value
	usedLogin      bool
	isProbe        bool              // it works without a login, so it ignores the password of redis-cli
	shorthands     map[string]string // of the flags for login
	otherUsesTLS   bool              // see login.Options
	servers        []client.Endpoint // those that the flags name
	archiveKey     *vault.Key        // see archiveContext
}

// newTool returns a tool with the command's flags, and the functions of command.define.
func (c *command) newTool(s streams) (t *tool, check func() error, run func() int) {
	t = &tool{streams: s, name: c.path(), flags: newFlags(), aliases: map[string]string{}}
	check, run = c.define(t)
	if c.readsArchives {
		t.flags.String(archiveKeyFlag, "", "`file` with the key of an encrypted archive (default: "+archiveKeyVariable+")")
	}
	if c.outputs != nil {
		t.jsonFlag()
	}
	return t, check, run
}

// runTool parses and checks the command line, and runs the command.
func (c *command) runTool(args []string, s streams) int {
	t, check, run := c.newTool(s)
	err := t.parseFlags(args)
	if errors.Is(err, pflag.ErrHelp) {
		return c.printHelp(s)
	}
	if err == nil {
		err = check()
	}
	if errors.Is(err, errNoServer) {
		return t.fail(err)
	}
	if err != nil {
		fmt.Fprintf(t.stderr, "%s: %v\n", t.name, err)
		return exitUsage
	}
	t.warnOfUnusedLogin()
	return run()
}

// fail prints err and returns the exit code of a failed command.
func (t *tool) fail(err error) int {
	fmt.Fprintf(t.stderr, "%s: %v\n", t.name, login.Explain(err, t.servers...))
	return exitFailed
}

// print writes v as JSON or the result of text, and returns the exit code.
func (t *tool) print(v any, text func() []byte) int {
	var err error
	if t.json {
		enc := json.NewEncoder(t.stdout)
		enc.SetEscapeHTML(false)
		err = enc.Encode(v)
	} else {
		_, err = t.stdout.Write(text())
	}
	if err != nil {
		return t.fail(err)
	}
	return exitOK
}

var errNotConfirmed = errors.New("not confirmed: nothing was changed (--yes skips the question)")

// confirmed asks a question, and reports whether the answer is yes.
func (t *tool) confirmed(question string) bool { return isYes(t.answer(question + " [y/N]")) }

func isYes(answer string) bool { return answer == "y" || answer == "yes" }

// answer asks a question, and returns the answer in lower case.
func (t *tool) answer(question string) string {
	fmt.Fprintf(t.stderr, "%s ", question)
	lines := bufio.NewReader(t.stdin)
	t.stdin = lines // it may have read the next answer too
	line, err := lines.ReadString('\n')
	if err != nil {
		fmt.Fprintln(t.stderr)
	}
	return strings.ToLower(strings.TrimSpace(line))
}

// terminal returns w as a file, if it is a terminal.
func terminal(w io.Writer) (f *os.File, ok bool) {
	if f, ok = w.(*os.File); !ok {
		return nil, false
	}
	fi, err := f.Stat()
	return f, err == nil && fi.Mode()&os.ModeCharDevice != 0
}

// watch shows the progress on a terminal until stop is called.
func (t *tool) watch() (stop func()) {
	f, ok := terminal(t.stderr)
	if !ok {
		return func() {}
	}
	quit := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		every := time.NewTicker(200 * time.Millisecond)
		defer every.Stop()
		p := progress{}
		for {
			select {
			case <-quit:
				fmt.Fprint(f, "\r\x1b[K")
				return
			case now := <-every.C:
				phase, done, total := t.meter.Read()
				fmt.Fprintf(f, "\r\x1b[K%s", p.line(now, phase, done, total))
			}
		}
	})
	return func() { close(quit); wg.Wait() }
}

// progress remembers when the current phase began.
type progress struct {
	phase string
	began time.Time
	first uint64
}

// line describes how far an operation is, its speed and the remaining time.
func (p *progress) line(now time.Time, phase string, done, total uint64) string {
	if phase != p.phase || done < p.first {
		*p = progress{phase, now, done}
	}
	s := phase
	if total > 0 {
		s = fmt.Sprintf("%s: %d of %d (%d%%)", phase, done, total, min(100, done*100/total))
	} else if done > 0 {
		s = fmt.Sprintf("%s: %d frames", phase, done)
	}

	took := now.Sub(p.began).Seconds()
	if took <= 0 || done == p.first {
		return s
	}
	rate := float64(done-p.first) / took
	s += fmt.Sprintf(", %.0f/s", rate)
	if total > done {
		s += fmt.Sprintf(", %s left", time.Duration(float64(total-done)/rate*float64(time.Second)).Round(time.Second))
	}
	return s
}
