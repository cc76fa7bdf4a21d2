package undo

import (
	"hash/fnv"

	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// examination is what the undo finds out about the selected changes, over all passes.
type examination struct {
	replaced   int64             // see past.Room.Approve
	paths      []*rules.OnlyPath // those of the request, which note what they meet
	counts     pathCounts
	candidates sampler // for Result.Repairable
}

// inspect looks at the keys of a pass before anything is written. It returns by about how many
// bytes they will grow. If memory is short, it says so before the result has anything of these
// keys.
func (r *run) inspect() (grow int64, err error) {
	for _, p := range r.replays {
		if err := p.permit(); err != nil {
			return 0, err
		}
	}
	if grow, err = r.measure(); err != nil {
		return 0, err
	}
	r.examined.replaced += r.replaced
	r.result.FirstMS, r.result.LastMS = rules.Earlier(r.result.FirstMS, r.firstMS), max(r.result.LastMS, r.lastMS)
	if err := r.examinePaths(); err != nil {
		return 0, err
	}
	if err := r.countRepairable(); err != nil {
		return 0, err
	}
	return grow, r.checkRemote()
}

// approve is called when all keys are inspected. It completes what the result says beyond the undo
// itself, and refuses an undo that must not begin.
func (r *run) approve(keys, grow int64) error {
	candidates := &r.examined.candidates
	r.result.Repairable, r.result.Sampled = min(r.result.Repairable, candidates.seen), candidates.skips()
	if err := r.concludePaths(); err != nil || keys == 0 {
		return err
	}
	if err := r.room.Approve(grow, r.examined.replaced, r.req.DryRun); err != nil || r.req.DryRun {
		return err
	}

	// Without the names of their author, the frames could not be found by the ID.
	return r.dir.AllowAuthors()
}

// countRepairable finds out whether an undo by field would repair more. That takes a second undo of
// each key, so a large undo looks at a sample.
func (r *run) countRepairable() error {
	if r.req.ByField || r.req.OnConflict == Overwrite {
		return nil
	}
	now := r.now()
	return r.eachTimeline(func(k *keyPlan) error {
		if !rules.MayCarryDamage(k.Changes) {
			return nil
		}
		weight := r.examined.candidates.take(k.key)
		if weight == 0 {
			return nil
		}
		repairable, err := k.Repairable(now)
		if repairable {
			r.result.Repairable += weight
		}
		return err
	})
}

// eachTimeline calls f with a plan for each key that has a timeline. The plan has its changes, and
// has not run them. It is valid during the call.
func (r *run) eachTimeline(f func(*keyPlan) error) error {
	for _, p := range r.replays {
		for _, d := range p.inOrder() {
			for plans := range p.plansOf(d, groupKeys, func([]byte) bool { return true }) {
				for _, k := range plans {
					k.Changes, _ = d.timelines.read(k.Changes, k.key, 0, k.Memory)
					if err := f(k); err != nil {
						return err
					}
				}
				if err := r.checkPlanning(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// exactKeys is the number of keys up to which a sampler takes each one.
const exactKeys = 1000

// sampler chooses among keys that come in their order, and whose number is unknown. The first ones
// may all have one prefix, so it goes on to the end, and takes ever fewer: some 1,700 more of a
// million. The choice depends on the key, so a plan and its undo agree.
type sampler struct{ seen int64 }

// take returns for how many keys this one stands, or 0 if it is left out.
func (s *sampler) take(key []byte) (weight int64) {
	if s.seen++; s.seen <= exactKeys {
		return 1
	}
	weight = s.seen / (exactKeys / 4)
	hash := fnv.New64a()
	hash.Write(key)
	if hash.Sum64()*0x9e3779b97f4a7c15>>32%uint64(weight) != 0 { // FNV hardly mixes the last bytes
		return 0
	}
	return weight
}

// skips reports whether the sampler has left keys out.
func (s *sampler) skips() bool { return s.seen > exactKeys }
