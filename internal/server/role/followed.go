package role

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// followed is the file FOLLOWED. It is written with the link and not with the promotion, because a
// start without replicaof promotes too.
type followed sidefile.FollowedRedis

// readFollowed returns the zero record for a directory that has followed no Redis.
func readFollowed(eng *engine.Engine) (followed, error) {
	f, err := sidefile.Read[followed](eng.FS(), eng.Dir().Path(), sidefile.Followed)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	return f, err
}

// save writes the record, unless the directory has it already.
func (f followed) save(eng *engine.Engine) error {
	if stored, _ := readFollowed(eng); stored == f { // a damaged record is replaced
		return nil
	}
	return sidefile.Write(eng.FS(), eng.Dir().Path(), sidefile.Followed, f)
}

// noteFollowed records the Redis whose keys the directory now has. A Redis that refuses the link
// must not get here, because the record of an earlier cutover still guards the keys.
func (m *Machine) noteFollowed(host, port string) error {
	return followed{Addr: Addr{host, port}.String()}.save(m.eng)
}

// noteOwnWrites records that a primary has taken writes, before it becomes a replica. Afterwards
// its log no longer shows whose frames it has.
func (m *Machine) noteOwnWrites() {
	f, _ := readFollowed(m.eng) // a damaged record stays for CheckStart
	if f.Addr == "" || !wroteSincePromotion(m.eng.Dir()) {
		return
	}
	f.Wrote = true
	if err := f.save(m.eng); err != nil {
		m.log.Warn("replication: can't record the cutover from Redis: check that replicaof does not name it", "error", err)
	}
}

// CheckStart returns an error if the directory was promoted from the Redis at primary, and has
// taken writes since. A replicaof that was forgotten in the configuration would replace those
// writes by the keys of the day of the cutover.
func CheckStart(eng *engine.Engine, primary Addr) error {
	f, err := readFollowed(eng)
	if err != nil {
		return fmt.Errorf("replicaof: %w. If %s may replace this server's keys, delete the file", err, primary)
	}
	if !ascii.EqualFold(f.Addr, primary.String()) || (!f.Wrote && !wroteSincePromotion(eng.Dir())) {
		return nil
	}
	return fmt.Errorf("replicaof: this server was promoted from the Redis at %s, and has taken writes since. A "+
		"full resync would replace them: remove replicaof from the configuration. To follow that Redis all the "+
		"same, start without replicaof and send REPLICAOF %s %s", primary, primary.Host, primary.Port)
}

// wroteSincePromotion reports whether a directory is a primary's, and has frames after its last
// promotion.
func wroteSincePromotion(dir *log.Dir) bool {
	if dir.Follower() {
		return false
	}
	for i := range dir.Shards() {
		// After hundreds of flushes the promotion has left the lineage. Then all frames count.
		lineage, promoted := dir.Lineage(i), log.Cursor{}
		for _, g := range lineage {
			if g.Cause == log.CausePromotion {
				promoted.Generation = g.Generation
			}
		}
		if replica.Position(lineage, dir.Log(i).Tail()) > replica.Position(lineage, promoted) {
			return true
		}
	}
	return false
}
