package undo

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestJobsReturnBeforeTheirQueue: a worker never finds the id of a job whose data is still missing.
func TestJobsReturnBeforeTheirQueue(t *testing.T) {
	tier.Long(t)
	queues := []struct{ add, length string }{
		{"RPUSH a-queue %d", "LLEN a-queue"},
		{"SADD a-queue %d", "SCARD a-queue"},
		{"ZADD a-queue 1 %d", "ZCARD a-queue"},
		{"XADD a-queue 1-%d id x", "XLEN a-queue"},
	}
	accidents := []struct {
		verb string
		run  func(*store)
	}{
		{"FLUSHALL", func(s *store) { s.do("FLUSHALL") }},
		{"FLUSHALL", func(s *store) { s.do("FLUSHALL"); s.fill("HSET job:%d seen 1") }},
		{"DEL", func(s *store) { s.fill("DEL job:%d a-queue") }},
	}
	for _, queue := range queues {
		for i, accident := range accidents {
			for _, shards := range []int{1, 4} {
				s := openShards(t, vfs.NewMem(), shards)
				s.policy = Merge
				s.fill("HSET job:%d data x")
				s.fill(queue.add)
				accident.run(s)

				// A producer uses the queue while the undo runs, and a worker looks between the groups.
				look := func(group int) error {
					if group == 2 {
						s.do(fmt.Sprintf(queue.add, 1000))
					}
					if n := s.do(queue.length); n == ":0" || n == ":1" {
						return nil
					}
					return s.missingJob()
				}
				_, err := s.undo(history.Empty(), accident.verb, look)
				if n := s.do(queue.length); err != nil || n != ":1001" || s.missingJob() != nil {
					t.Errorf("%q, accident %d, %d shards: length %s, %v, %v", queue.add, i, shards, n, err, s.missingJob())
				}
			}
		}
	}
}

// missingJob returns an error for the first job that has no data.
func (s *store) missingJob() error {
	for i := range 1000 {
		if s.do(fmt.Sprintf("HEXISTS job:%d data", i)) != ":1" {
			return fmt.Errorf("job %d has no data", i)
		}
	}
	return nil
}
