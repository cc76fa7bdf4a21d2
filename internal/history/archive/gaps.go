package archive

import "cmp"

// Gap is a time in which the store did not receive the changes of the Redis that it follows.
type Gap struct {
	FromMS int64  `json:"from"`
	ToMS   int64  `json:"to"` // 0 while the gap lasts
	Cause  string `json:"cause"`
}

// gaps returns the gaps that a.own should name. A directory that has taken the history over knows
// only its own, so the earlier ones stay, and end when it first writes.
func (a *Archiver) gaps() (all []Gap) {
	const most = 64
	var own []Gap
	if a.src.Gaps != nil {
		own = a.src.Gaps()
	}
	for _, g := range a.own.Gaps {
		if len(own) == 0 || g.FromMS < own[0].FromMS {
			g.ToMS = cmp.Or(g.ToMS, a.src.Now())
			all = append(all, g)
		}
	}
	all = append(all, own...)
	return all[max(0, len(all)-most):]
}
