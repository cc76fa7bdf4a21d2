package tight

import "slices"

const (
	deployName = "deploy" // the client that causes the accidents
	manySaves  = 150
	deletions  = 2000
)

// job is an accident, and the command that repairs it.
type job struct {
	name     string
	cache    bool // there are few items, and a cache with volatile-lru fills the rest
	atomic   bool // it can't take passes, and so may be refused
	accident func(*trial) error
	command  func(before string) []string
}

var jobs = []job{
	{name: "rewrite", accident: deploy(everyItem, 1, 0), command: undo()},
	{name: "many-saves", accident: deploy(oneInFifty, manySaves, 0), command: undo()},
	{name: "by-field-many-saves", accident: deploy(oneInFifty, 1, manySaves), command: undo("BYFIELD")},
	{name: "by-field-all", accident: deploy(everyItem, 1, 1), command: undo("BYFIELD")},
	{name: "restore-whole", accident: deploy(everyItem, 1, 0), command: restore(), atomic: true},
	{name: "restore-inparts", accident: deploy(everyItem, 1, 0), command: restore("INPARTS")},
	{name: "evict", accident: deleteItems, command: undo("EVICT"), cache: true},
}

func undo(options ...string) func(string) []string {
	return func(before string) []string {
		return slices.Concat([]string{"PAST.UNDO", "SINCE", before, "CLIENT", deployName}, options)
	}
}

func restore(options ...string) func(string) []string {
	return func(before string) []string {
		return slices.Concat([]string{"PAST.RESTORE", before, "PREFIX", itemPrefix}, options)
	}
}

// The items that a deploy hits.
const (
	everyItem  = 1
	oneInFifty = 50
)

// deploy returns an accident that saves some items with a wrong price, a number of times. Then
// another client saves them laterSaves times, with that price and a new stock, which must stay.
func deploy(oneIn, saves, laterSaves int) func(*trial) error {
	return func(t *trial) error {
		t.hit, t.repaired = t.items/oneIn, version{sold: laterSaves}
		t.broken = version{mispriced: true, sold: saves - 1 + laterSaves}
		for sold := range saves + laterSaves {
			c := t.deploy
			if sold >= saves {
				c = t.admin
			}
			save := func(n int) []string { return t.save(n, version{mispriced: true, sold: sold}) }
			if err := t.send(c, 0, t.hit, save, nil); err != nil {
				return err
			}
		}
		return nil
	}
}

// deleteItems deletes all items, and lets the cache take their room.
func deleteItems(t *trial) error {
	t.hit = t.items
	del := func(n int) []string { return []string{"DEL", key(itemPrefix, n)} }
	if err := t.send(t.deploy, 0, t.hit, del, nil); err != nil {
		return err
	}
	return t.fillCache()
}
