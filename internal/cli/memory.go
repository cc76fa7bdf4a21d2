package cli

import (
	"cmp"
	"fmt"
	"os"

	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
)

// memoryLimitVariable is the server's setting memory-limit. A tool in the server's container has
// the same environment.
const memoryLimitVariable = "KEVY_MEMORY_LIMIT"

// inPasses runs a job that can divide its work. One key can't be divided. So if the job is refused,
// and swap or the memory above memory.high gives it more room, it runs again with that.
func (t *tool) inPasses(job func(*spare.Account) error) error {
	if t.memory != nil {
		return job(t.memory)
	}
	system := t.system()
	err := job(spare.New(system.ReadForPasses))
	if pass.Shortage(err) != nil && system.Shared().Spare > system.ReadForPasses().Spare+leastGain {
		return job(spare.New(system.Shared))
	}
	return err
}

// leastGain is larger than the noise between two readings of the same limit.
const leastGain = 8 << 20

// accountForRestore returns the account of a restore. A restore can't be divided, so it may also
// use swap.
func (t *tool) accountForRestore() *spare.Account {
	return cmp.Or(t.memory, spare.New(t.system().Shared))
}

// system returns what measures the memory of the tool, and of a server beside it.
func (t *tool) system() *spare.System {
	var named int64
	if text := os.Getenv(memoryLimitVariable); text != "" {
		var err error
		if named, err = units.ParseSize(text); err != nil {
			fmt.Fprintf(t.stderr, "%s: warning: %s is ignored: %v\n", t.name, memoryLimitVariable, err)
		}
	}
	return spare.ForTool(os.DirFS("/"), named)
}

// adviseOnMemory returns err, or a refusal with advice if err says that memory is short.
func adviseOnMemory(err error) error {
	short := pass.Shortage(err)
	if short == nil {
		return err
	}
	what := "this command"
	if short.Key != nil {
		what = fmt.Sprintf("the key %.100q", short.Key)
	}
	return fmt.Errorf("%s needs more memory than is spare within the limit of %d MB. Run the command in "+
		"another container or on another machine, or raise the limit", what, short.Limit>>20)
}
