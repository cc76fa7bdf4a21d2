package manual

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestGuidesOnTheChecklistServer runs guides with the configuration of the production checklist,
// and logs in as that page says.
func TestGuidesOnTheChecklistServer(t *testing.T) {
	tier.Long(t)
	configure, _, _ := strings.Cut(steps(readPage(t, "docs/guides/production.md"))[0].commands, "./kevy --config")
	for _, guide := range []string{"feed", "undo", "backup"} {
		t.Run(guide, func(t *testing.T) {
			t.Parallel()
			p := newDocPage(t)
			_, metrics := proc.KevyAndPort(t)
			p.run(strings.Replace(configure, "9121", fmt.Sprint(metrics), 1))

			// The checklist's server has begun the archive that the backup guide continues.
			if guide == "backup" {
				p.run(`./kevy --config kevy.toml >checklist.log 2>&1 &
					until ./kevy ping; do sleep 0.1; done
					REDISCLI_AUTH=change-me-1 redis-cli --user admin SET greeting hello PX 1
					kill $! && wait $! && ls /var/backups/kevy/*`)
			}

			// Only a guide's first start is replaced. The later ones must keep the users by themselves.
			p.env = append(p.env, "REDISCLI_AUTH=change-me-1")
			p.names = append([]string{
				"./kevy &", "kevy --config kevy.toml &", "./kevy --shards", "kevy --config kevy.toml --shards",
				"./kevy undo", "kevy undo --login-user admin", "./kevy history", "kevy history --login-user admin",
				"redis://127", "redis://admin:change-me-1@127",
				"redis-cli -p", "env -u REDISCLI_AUTH redis-cli -p", "redis-cli ", "redis-cli --user admin ",
				"redis-cli\n", "redis-cli --user admin\n",
			}, p.names...)
			p.shown = []string{" (user admin)", "", " --login-user=admin", ""}
			p.walk("docs/guides/" + guide + ".md")
		})
	}
}
