package kevy_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
)

func TestOpenHistory(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	s := open(t, kevy.DefaultConfig().WithDir(dir).WithShards(3))
	s.Do("MSET", "a", 1, "b", 2, "c", 3, "d", 4)
	s.DB(2).SAdd("set", "x")
	s.FlushAll()
	s.Set("later", b("5"))
	flush := kevy.Point{Text: "before:FLUSHALL"}
	if v, _, err := s.At(flush).Get("a"); string(v) != "1" {
		t.Errorf("the open store: %q, %v", v, err)
	}

	h, err := kevy.OpenHistory(ctx, dir)
	if err != nil {
		t.Fatal(err)
	}
	state, err := h.At(ctx, flush)
	if err != nil {
		t.Fatal(err)
	}
	changes := func(ctx context.Context, from, to kevy.Point) (list []string, _ error) {
		for group, err := range h.Changes(ctx, from, to) {
			if err != nil {
				return nil, err
			}
			list = append(list, fmt.Sprint(group[0].Command, group[0].DB))
		}
		return list, nil
	}
	if got, err := changes(ctx, state.Point(), kevy.Point{}); fmt.Sprint(got) != "[FLUSHALL0 SET0]" {
		t.Errorf("from the flush on: %v, %v", got, err)
	}
	if got, err := changes(ctx, kevy.Point{Text: "empty"}, flush); len(got) != 2 {
		t.Errorf("up to the flush: %v, %v", got, err)
	}

	// Mistakes.
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := changes(ended, flush, kevy.Point{}); !errors.Is(err, context.Canceled) {
		t.Errorf("without time: %v", err)
	}
	if _, err := changes(ctx, kevy.Point{}, flush); !errors.Is(err, kevy.ErrNoPoint) {
		t.Errorf("backwards: %v", err)
	}
	if _, err := h.At(ctx, kevy.Point{Text: "befor:DEL"}); !strings.Contains(fmt.Sprint(err), "before:COMMAND") {
		t.Errorf("a mistyped point: %v", err)
	}
	if _, err := kevy.OpenHistory(ctx, "file://"+dir); !strings.Contains(fmt.Sprint(err), "kevyarchive") {
		t.Errorf("an archive: %v", err)
	}
	if err := state.Set("a", nil); !errors.Is(err, kevy.ErrTxReadOnly) {
		t.Errorf("a write: %v", err)
	}

	// The state outlives the history.
	h.Close()
	members, _ := state.DB(2).SMembers("set")
	got := fmt.Sprint(state.Databases(), members, ranged(t, state.Commands, kevy.RangeOptions{From: "b"}))
	if got != "[0 2] [x] [b=2 c=3 d=4]" {
		t.Errorf("the state: %s", got)
	}
	state.Close()
	_, errState := state.DBSize()
	if _, err := h.At(ctx, flush); !errors.Is(err, kevy.ErrClosed) || !errors.Is(errState, kevy.ErrClosed) {
		t.Errorf("after Close: %v, %v", err, errState)
	}
}
