package sentinel

import (
	"fmt"
	"slices"
	"time"
)

// switchDelay is how late a planned handover is published. See the package's documentation.
const switchDelay = 100 * time.Millisecond

// event is a message of Sentinel.
type event struct{ channel, text string }

// watch publishes the changes of the group since the view old. changed was taken before that view.
func (s *Sentinel) watch(old view, changed <-chan struct{}) {
	for {
		select {
		case <-changed:
		case <-s.ctx.Done():
			return
		}
		changed = s.opts.Group.Changed()
		now := s.look()
		if old.primary != nil && now.primary != nil && now.primary.ID != old.primary.ID {
			now = s.awaitPrimary() // the successor disconnects the clients that come before it leads
		}
		if now.primary == nil {
			continue
		}

		if old.primary != nil {
			if now.settling != nil {
				<-now.settling
			}
			if now.Record.HandedOver && now.Record.Epoch != old.Record.Epoch {
				time.Sleep(switchDelay)
			}
			for _, e := range events(&old, &now) {
				s.hub.Publish([]byte(e.channel), []byte(e.text))
			}
		}
		old = now
	}
}

// events returns what a real Sentinel publishes between two views. REQUIRES: both have a primary.
func events(old, now *view) (all []event) {
	switched := old.primary.Addr() != now.primary.Addr()
	if switched {
		all = append(all, event{"+switch-master", fmt.Sprintf("%s %s %d %s %d",
			now.Name, old.primary.Host, old.primary.Port, now.primary.Host, now.primary.Port)})
	}

	before := old.instances()
	for _, i := range now.instances() {
		// After a switch Sentinel announces all replicas again. node-redis relies on that, because
		// its patterns miss +switch-master.
		at := slices.IndexFunc(before, func(b instance) bool { return b.kind == i.kind && b.ID == i.ID })
		known := at >= 0 && (!switched || i.kind == "sentinel")
		if !known && i.kind != "master" {
			all = append(all, event{"+" + i.kind, now.describe(i)})
		}

		switch wasUp := !known || before[at].Reachable; {
		case wasUp && !i.Reachable:
			all = append(all, event{"+sdown", now.describe(i)})
		case !wasUp && i.Reachable:
			all = append(all, event{"-sdown", now.describe(i)})
		}
	}
	return all
}
