package role

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// followedFile has a followed as JSON, and a line with the checksum. It is written with the link
// and not with the promotion, because a start without replicaof promotes too.
const followedFile = "FOLLOWED"

// followed says which Redis a data directory has followed last.
type followed struct {
	Addr        string   `json:"address"`
	Generations []uint64 `json:"generations"` // of the shards, when the link began
}

func readFollowed(eng *engine.Engine) followed {
	f, _ := vfs.ReadRecord[followed](eng.FS(), path.Join(eng.Dir().Path(), followedFile)) // most directories have none
	return f
}

// followRedis records the Redis primary, and replicates from it. It is replica.Options.FromRedis.
func (m *Machine) followRedis(
	ctx context.Context, c *client.Conn, o *replica.Options, note func(func(*replica.Status)),
) error {
	dir, now := m.eng.Dir(), followed{Addr: Addr{o.Host, o.Port}.String()}
	for i := range dir.Shards() {
		now.Generations = append(now.Generations, dir.Log(i).Generation())
	}
	if was := readFollowed(m.eng); was.Addr != now.Addr || !slices.Equal(was.Generations, now.Generations) {
		if err := vfs.ReplaceRecord(m.eng.FS(), path.Join(dir.Path(), followedFile), now); err != nil {
			return err
		}
	}
	return m.fromRedis.Replicate(ctx, c, o, note)
}

// CheckStart returns an error if the directory was promoted from the Redis at primary, and has
// taken writes since. A replicaof that was forgotten in the configuration would replace those
// writes by the keys of the day of the cutover.
func CheckStart(eng *engine.Engine, primary Addr) error {
	was := readFollowed(eng)
	if !strings.EqualFold(was.Addr, primary.String()) || len(was.Generations) != eng.Shards() {
		return nil
	}
	for i, generation := range was.Generations {
		if wroteAfterPromotion(eng.Dir(), i, generation) {
			return fmt.Errorf("replicaof: this server was promoted from the Redis at %s, and has taken writes since. A "+
				"full copy would replace them: remove replicaof from the configuration. To follow that Redis all the "+
				"same, start without replicaof and send REPLICAOF %s %s", primary, primary.Host, primary.Port)
		}
	}
	return nil
}

// wroteAfterPromotion reports whether a shard has frames after its first promotion since a
// generation.
func wroteAfterPromotion(dir *log.Dir, shard int, since uint64) bool {
	lineage := dir.Lineage(shard)
	for _, g := range lineage {
		if g.Cause == log.CausePromotion && g.Generation > since {
			promoted := log.Cursor{Generation: g.Generation}
			return replica.Position(lineage, dir.Log(shard).Tail()) > replica.Position(lineage, promoted)
		}
	}
	return !dir.Follower() // after hundreds of flushes, the promotion has left the lineage
}
