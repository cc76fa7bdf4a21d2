package server

import (
	"slices"
	"testing"
)

func TestConfigSetTakesWhatGetShows(t *testing.T) {
	c := start(t, testOptions{}).client()
	all, err := c.Must("CONFIG", "GET", "*")
	if err != nil || len(all.Elems) == 0 {
		t.Fatal(all.String(), err)
	}
	for pair := range slices.Chunk(all.Elems, 2) {
		if _, err := c.Must("CONFIG", "SET", pair[0].Text(), pair[1].Text()); err != nil {
			t.Error(err)
		}
	}
}

func TestConfigSetRefusesASettingNamedTwice(t *testing.T) {
	c := start(t, testOptions{}).client()
	for _, name := range []string{"maxmemory", "databases", "shards"} {
		pair := c.For(t).Lines("CONFIG GET " + name)
		c.want("CONFIG SET "+pair+" "+pair,
			"-ERR CONFIG SET failed (possibly related to argument '"+name+"') - duplicate parameter")
	}
}
