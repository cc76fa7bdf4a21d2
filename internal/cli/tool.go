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

	"github.com/kevydb/kevy/internal/history"
)

// newFlags returns an empty set of flags that prints no messages itself.
func newFlags(name string) *pflag.FlagSet {
	fs := pflag.NewFlagSet(name, pflag.ContinueOnError)
	fs.Usage = func() {}
	fs.SortFlags = false
	fs.SetOutput(io.Discard)
	return fs
}

// flagHelp lists the flags for --help. A switch stands alone, without the values true and false.
func flagHelp(fs *pflag.FlagSet) string {
	const values = "[=true|false]"
	return strings.ReplaceAll(fs.FlagUsagesWrapped(110), values, strings.Repeat(" ", len(values)))
}

// tool has what the commands that work on directories have in common.
type tool struct {
	name   string // shown in messages
	usage  string // with one %s for the flags
	stdout io.Writer
	stderr io.Writer
	json   bool
	meter  history.Meter
}

// parse parses the flags and calls check. If done is true, the command ends with the exit code.
func (t *tool) parse(fs *pflag.FlagSet, args []string, check func() error) (done bool, code int) {
	fs.BoolVar(&t.json, "json", false, "print JSON")
	err := parseFlags(fs, args)
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprintf(t.stdout, t.usage, flagHelp(fs))
		return true, exitOK
	}
	if err == nil {
		err = checkGiven(fs)
	}
	if err == nil {
		err = check()
	}
	if err != nil {
		fmt.Fprintf(t.stderr, "%s: %v\n", t.name, err)
		return true, exitUsage
	}
	return false, exitOK
}

// checkGiven refuses empty flags. They usually come from a shell variable that is not set. Without
// the value the command would do something else.
func checkGiven(fs *pflag.FlagSet) (err error) {
	fs.Visit(func(f *pflag.Flag) {
		switch f.Name {
		case "prefix", "password": // empty means all keys, and no password
		default:
			if err == nil && f.Value.Type() == "string" && f.Value.String() == "" {
				err = fmt.Errorf("--%s is empty", f.Name)
			}
		}
	})
	return err
}

// fail prints err and returns the exit code of a failed command.
func (t *tool) fail(err error) int {
	fmt.Fprintf(t.stderr, "%s: %v\n", t.name, loginHint(err))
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

// confirmed asks a question, and reports whether the answer on stdin is yes.
func (t *tool) confirmed(stdin io.Reader, question string) bool {
	fmt.Fprintf(t.stderr, "%s [y/N] ", question)
	line, err := bufio.NewReader(stdin).ReadString('\n')
	if err != nil {
		fmt.Fprintln(t.stderr)
	}
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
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
