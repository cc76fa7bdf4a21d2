package bench

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// giveSlotAway starts a second group of one node, and moves the slot 0 there. A group that has all
// slots computes no key's slot, so it would show less than cluster mode can cost.
func (t *Team) giveSlotAway(ctx context.Context, path string, flags []string, dir string) error {
	ports, err := nodePorts(1)
	if err != nil {
		return err
	}
	var founders []string
	for _, s := range t.servers {
		founders = append(founders, s.Addr)
	}
	other, err := startOn(ports[0], kevyName, path, filepath.Join(dir, "other"), KevyCommand(slices.Concat(flags,
		[]string{"--cluster-nodes", strings.Join(founders, ","), "--cluster-group", "other", "--cluster-copies", "1"})...))
	if err != nil {
		return err
	}
	t.servers = append(t.servers, other)

	// The move is refused until the second group has joined. It is over when a key of the slot is
	// redirected.
	asked := false
	for end := time.Now().Add(startLimit); time.Now().Before(end) && ctx.Err() == nil; {
		if !asked {
			var id any
			if id, err = Ask(other.Addr, "CLUSTER", "MYID"); err == nil {
				_, err = Ask(t.primary.Addr, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "0", "NODE", fmt.Sprint(id))
			}
			asked = err == nil
		} else if _, err = Ask(t.primary.Addr, "EXISTS", ""); isMoved(err) { // the empty key has the slot 0
			return nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	return errors.Join(errors.New("bench: no slot was moved to the second group"), err, ctx.Err())
}

// isMoved reports whether err is the reply MOVED.
func isMoved(err error) bool {
	reply, ok := errors.AsType[ReplyError](err)
	return ok && strings.HasPrefix(string(reply), "MOVED ")
}
