package acl

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Random rules are applied one by one, as by ACL SETUSER. The saved file must give the same user.
func TestSavedUsersLoad(t *testing.T) {
	pool := append(strings.Fields(`on off nopass >a >b <a resetpass reset skip-sanitize-payload clearselectors
		~* %R~* %W~* %RW~* %W~app:* %R~app:* ~ ~a) ~(a ~%RW~* ~#a ~"a allkeys resetkeys
		&* &a &a) & resetchannels +@all -@all +@read -@admin +get -get +config|get -config +select|1 +psync`),
		"(%R~* %W~* ~b +get)", "(%RW~* ~a) &b) +@all -get)", "(~*)", "()", "(&* +select|a))")
	for seed := range uint64(3000) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		u := newUser("u", seed%2 == 0)
		for range 12 {
			if next, err := u.with([]string{pool[rnd.IntN(len(pool))]}, seed%2 == 0); err == nil {
				u = next
			}
		}

		declared, faults := readFile("users.acl", "user u "+u.String()+"\n")
		users, more := build(declared, seed%3 == 0)
		if len(faults)+len(more) > 0 {
			t.Fatalf("seed %d: %s: %v %v", seed, u, faults, more)
		}
		got := users["u"]
		if got.String() != u.String() || !slices.Equal(allKeys(got), allKeys(u)) {
			t.Fatalf("seed %d: %s is loaded as %s", seed, u, got)
		}
	}
}

// allKeys reports for each selector whether it may use every key, which includes the empty one.
func allKeys(u *User) (all []bool) {
	for _, s := range u.selectors {
		all = append(all, s.keys.allow(nil, reads|writes))
	}
	return all
}

func TestStarIsListedAsInRedis(t *testing.T) {
	u, err := newUser("u", false).with([]string{"%R~*", "%W~app:*", "%W~*", "~%RW~*", "(%RW~*)"}, false)
	if err != nil {
		t.Fatal(err)
	}
	want := "off sanitize-payload ~* %W~app:* ~%RW~* resetchannels -@all (~* resetchannels -@all)"
	if got := AsListed(u.String()); got != want {
		t.Errorf("ACL LIST has %s", got)
	}
	if got := u.Selectors()[0].Keys; got != "~* %W~app:* ~%RW~*" {
		t.Errorf("ACL GETUSER has %s", got)
	}
}
