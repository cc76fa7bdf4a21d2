package role

import (
	"testing"
	"time"
)

func (n *node) mustFollow(primary Addr) {
	n.t.Helper()
	if _, err := n.Follow(primary); err != nil {
		n.t.Fatal(err)
	}
}

func TestAnotherPrimaryEndsInheritedMaxAge(t *testing.T) {
	_, b := newNodes(t)
	b.Link().Stop()
	b.eng.FollowMaxAge(time.Hour)
	b.mustFollow(Addr{"mistyped", "1"})
	if limit := b.eng.MaxAge(); limit != 0 {
		t.Errorf("the former primary's limit of %s still applies", limit)
	}
}
