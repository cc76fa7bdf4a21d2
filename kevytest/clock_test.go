package kevytest_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/kevytest"
)

func TestAdvanceMovesEverything(t *testing.T) {
	s := kevytest.Start(t, "--shards", "2")
	c, err := wire.Dial(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.Do("EVAL", "for i = 1, 5000 do redis.call('set', i, i, 'ex', 600) end", "0")
	later := time.Now().Add(time.Hour).Unix()
	s.Advance(time.Hour)
	want(t, do(t, s, "DBSIZE"), "0")
	r, _ := c.Do("TIME")
	if seconds, _ := strconv.ParseInt(string(r.Elems[0].Str), 10, 64); seconds < later {
		t.Errorf("TIME is %d, want %d", seconds, later)
	}
}

func TestStoppedClock(t *testing.T) {
	s, then := kevytest.Start(t), time.Unix(1_000_000_000, 0)
	s.StopClock()
	s.SetTime(then)
	do(t, s, "SET", "k", "v", "PX", "2")
	time.Sleep(5 * time.Millisecond)
	s.Restart()
	want(t, do(t, s, "PTTL", "k"), "2")
	want(t, do(t, s, "EVAL", "return table.concat(redis.call('time'), ' ')", "0"), "1000000000 0")

	do(t, s, "DEL", "k")
	want(t, do(t, s, "PAST.AT", "before:DEL", "GET", "k"), "v")
	do(t, s, "PAST.UNDO", "COMMAND", "DEL")
	want(t, do(t, s, "GET", "k"), "v")

	s.StartClock()
	wait.For(t, "the expiry", func() bool { return do(t, s, "GET", "k") == "nil" })
	if passed := s.Now().Sub(then); passed > time.Hour {
		t.Errorf("the clock has jumped by %v", passed)
	}
}

func TestNewAndSetError(t *testing.T) {
	if _, err := kevytest.New("--shards", "many"); err == nil || !strings.Contains(err.Error(), "shards") {
		t.Errorf("a wrong flag: %v", err)
	}
	s, err := kevytest.New()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Stop()
	s.SetError("LOADING not\nyet")
	want(t, do(t, s, "SET", "k", "v"), "LOADING not yet")
	s.Restart()
	want(t, do(t, s, "PING"), "LOADING not yet")
	s.SetError("")
	want(t, do(t, s, "GET", "k"), "nil")
}
