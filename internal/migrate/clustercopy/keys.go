package clustercopy

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/client/slotclient"
	"github.com/kevydb/kevy/internal/command/rdb"
)

// value is the state of a key.
type value struct {
	payload  string // as DUMP returns it; empty: there is no such key
	deadline int64  // unix ms; 0: none
	// estimated says that the deadline comes from PTTL, and so includes the time of the reply.
	estimated bool
}

// job returns a job that runs each of the commands with the key as its only argument.
func job(name string, commands ...string) slotclient.Job {
	j := slotclient.Job{Key: []byte(name)}
	for _, c := range commands {
		j.Commands = append(j.Commands, [][]byte{[]byte(c), j.Key})
	}
	return j
}

// read returns the present values of keys. A value and its deadline are not read at one instant. A
// write between the two puts the key into the backlog again.
func read(ctx context.Context, c *slotclient.Client, db int, names []string) ([]value, error) {
	ttl, estimated := "PEXPIRETIME", c.Layout().Before7
	if estimated {
		ttl = "PTTL"
	}
	jobs := make([]slotclient.Job, len(names))
	for i, name := range names {
		jobs[i] = job(name, "DUMP", ttl)
	}
	if err := c.Run(ctx, db, jobs); err != nil {
		return nil, err
	}

	const gone = -2
	values, now := make([]value, len(jobs)), time.Now().UnixMilli()
	for i := range jobs {
		if err := jobs[i].Err(); err != nil {
			return nil, err
		}
		payload, _ := jobs[i].Replies[0].(string)
		switch ms, _ := jobs[i].Replies[1].(int64); {
		case payload == "" || ms == gone:
		case ms < 0:
			values[i] = value{payload: payload}
		case estimated:
			values[i] = value{payload, now + ms, true}
		default:
			values[i] = value{payload: payload, deadline: ms}
		}
	}
	return values, nil
}

// writeJob returns the job that gives a key this value.
func (v value) writeJob(name string) slotclient.Job {
	if v.payload == "" {
		return job(name, "DEL")
	}
	j := job(name, "RESTORE")
	j.Commands[0] = append(j.Commands[0], strconv.AppendInt(nil, v.deadline, 10), []byte(v.payload),
		[]byte("ABSTTL"), []byte("REPLACE"))
	return j
}

// copyKeys gives keys of the target the values that they have in the source now.
func (c *Copy) copyKeys(ctx context.Context, s *sides, db int, names []string) error {
	to, _ := s.targetDB(db)
	return s.retry(ctx, func() error {
		values, err := read(ctx, s.source, db, names)
		if err != nil {
			return err
		}
		jobs := make([]slotclient.Job, len(names))
		for i, name := range names {
			jobs[i] = values[i].writeJob(name)
		}
		if err := s.target.Run(ctx, to, jobs); err != nil {
			return err
		}

		for i := range jobs {
			err := jobs[i].Err()
			if err != nil && !slotclient.Temporary(err) && values[i].payload != "" {
				err = c.writeRefused(ctx, s, key{db, names[i]}, values[i], err)
			}
			if err != nil {
				return err
			}
		}
		c.copied(db, names, values)
		return nil
	})
}

// writeRefused handles a value that the target has refused. Redis and Valkey do not read each
// other's newer payloads, so the value is encoded again in the target's form. A value that kevy
// does not have is left out, if the user has asked for that.
func (c *Copy) writeRefused(ctx context.Context, s *sides, k key, v value, refusal error) error {
	decoded, err := rdb.Decode([]byte(v.payload))
	switch foreign := errors.Is(err, rdb.ErrForeign); {
	case foreign && s.o.LeaveOut:
		c.leaveOut(k, err)
		v = value{}
	case foreign:
		return fmt.Errorf("%w (--leave-out takes the rest and lists it)", refusal)
	case err != nil:
		return refusal
	case s.target.Layout().Primaries[0].Valkey:
		v.payload = string(rdb.Append(nil, &decoded, rdb.Valkey, false))
	default:
		v.payload = string(rdb.Append(nil, &decoded, rdb.Redis, false))
	}

	to, _ := s.targetDB(k.db)
	jobs := []slotclient.Job{v.writeJob(k.name)}
	if err := s.target.Run(ctx, to, jobs); err != nil {
		return err
	}
	return jobs[0].Err()
}
