package failover

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// process is a program other than a node: etcd, a relay or another tool.
type process struct {
	cmd    *exec.Cmd
	output string        // the name of a file
	done   chan struct{} // closed when the process has ended
}

// startProcess starts a program on a host. It ends with the test. A failed test shows its output.
func startProcess(t testing.TB, host proc.Host, program string, args ...string) *process {
	t.Helper()
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must(t, err)
	defer output.Close()
	p := &process{exec.Command(program, args...), output.Name(), make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = output, output
	p.cmd.Env = environment()
	must(t, host.Do(p.cmd.Start))
	go func() { _ = p.cmd.Wait(); close(p.done) }()

	t.Cleanup(func() {
		p.kill()
		if text, _ := os.ReadFile(output.Name()); t.Failed() {
			t.Logf("output of %s:\n%s", filepath.Base(program), text[max(0, len(text)-4096):])
		}
	})
	return p
}

// environment returns that of the test, without settings of kevy.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "KEVY_") })
}

// runOn runs a program on a host, and returns what it has printed. An error has that text too.
func runOn(host proc.Host, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), group.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = environment()
	var output []byte
	err := host.Do(func() (err error) { output, err = cmd.CombinedOutput(); return err })
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", filepath.Base(program), strings.Join(args, " "), err, output)
	}
	return string(output), err
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended by itself
	<-p.done
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *process) printed() string {
	output, _ := os.ReadFile(p.output) // the test has created the file
	return string(output)
}

func (p *process) hasPrinted(text string) bool { return strings.Contains(p.printed(), text) }
