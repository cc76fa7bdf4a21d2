package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

const (
	victims     = 500 // keys that the script deletes
	accounts    = 20_000
	sessions    = 100_000
	shopClients = 16
	shopBatch   = 64 // writes of a client before it reads the replies
)

// shop is the application of Accident. It writes sessions and pages of 0.6 to 1 KB, counters and
// jobs. One write in 200 is to an account.
type shop struct {
	scenario string
	random   *rand.Rand
	values   []string

	culprit       string // the address of the script's connection
	before, after string // unix ms around the accident
}

func newShop(scenario string) *shop {
	s := &shop{scenario: scenario, random: rand.New(rand.NewPCG(1, 2))}
	for range 4096 {
		var b strings.Builder
		for size := 600 + s.random.IntN(360); b.Len() < size; {
			fmt.Fprintf(&b, `{"item":"%06x","count":%d,"currency":"EUR","gift":false},`, s.random.IntN(1<<24), s.random.IntN(9))
		}
		s.values = append(s.values, b.String())
	}
	return s
}

func (s *shop) key(kind string, n int) string {
	switch s.scenario {
	case "shared-prefix":
		return "app:prod:" + kind + ":" + strconv.Itoa(n)
	case "uuids":
		x := rand.NewPCG(uint64(n), uint64(kind[0])).Uint64()
		return fmt.Sprintf("%08x-%04x-4000-8000-%012x", x>>32, uint16(x), n)
	}
	return kind + ":" + strconv.Itoa(n)
}

func (s *shop) victim(n int) string {
	if s.scenario == "busy-keys" {
		return s.key("session", n)
	}
	return s.key("account", n)
}

// appendWrite appends one write of the application.
func (s *shop) appendWrite(out []byte) []byte {
	pick := s.random.IntN
	value := s.values[pick(len(s.values))]
	switch n := pick(200); {
	case n == 0:
		return appendCommand(out, "HSET", s.key("account", victims+pick(accounts)), "cart", value[:100])
	case n < 70:
		return appendCommand(out, "SET", s.key("session", pick(sessions)), value, "EX", "86400")
	case n < 74:
		return appendCommand(out, "DEL", s.key("session", pick(sessions)))
	case n < 100:
		return appendCommand(out, "SET", s.key("page", pick(sessions/5)), value)
	case n < 160:
		return appendCommand(out, "INCR", s.key("counter", pick(sessions)))
	case n < 180:
		return appendCommand(out, "RPUSH", s.key("jobs", pick(4)), value[:100])
	}
	return appendCommand(out, "LPOP", s.key("jobs", pick(4)))
}

// run writes the log, with the accident after its first twentieth. It returns when the server has
// compressed the log.
func (s *shop) run(ctx context.Context, addr string, writes uint64, progress *Progress) (err error) {
	pool := make([]*conn, shopClients+1)
	for i := range pool {
		if pool[i], err = dial(addr); err != nil {
			return err
		}
		defer pool[i].close()
	}
	script, pool := pool[0], pool[1:]

	rounds := max(writes/(shopClients*shopBatch), 20)
	for round := range rounds {
		if round == rounds/20 {
			if err := s.deleteVictims(pool[0], script); err != nil {
				return err
			}
		}
		if err := s.writeRound(pool); err != nil {
			return err
		}

		// At full speed, raw segments could fill the disk.
		if round%1000 == 0 {
			progress.Say("past: writing the log, %d%%", 100*round/rounds)
			if err := awaitSealing(ctx, pool[0], 16); err != nil {
				return err
			}
		}
	}
	if err := waitSaved(ctx, addr); err != nil {
		return err
	}
	return awaitSealing(ctx, pool[0], 0)
}

// writeRound sends a batch on each connection, and reads the replies.
func (s *shop) writeRound(pool []*conn) error {
	const perTransaction = 4
	replies := 0
	for _, c := range pool {
		replies = shopBatch
		for i := range shopBatch / perTransaction {
			grouped := s.scenario == "transactions" && i%2 == 0
			if grouped {
				c.out, replies = appendCommand(c.out, "MULTI"), replies+2
			}
			for range perTransaction {
				c.out = s.appendWrite(c.out)
			}
			if grouped {
				c.out = appendCommand(c.out, "EXEC")
			}
		}
		if err := errors.Join(c.nc.SetDeadline(time.Now().Add(ioLimit)), c.send()); err != nil {
			return err
		}
	}
	for _, c := range pool {
		for range replies {
			if _, err := c.value(0); err != nil {
				return err
			}
		}
	}
	return nil
}

// deleteVictims lets the application write the victims, and the script delete them.
func (s *shop) deleteVictims(app, script *conn) error {
	now := func() string {
		defer time.Sleep(2 * time.Millisecond)
		return strconv.FormatInt(time.Now().UnixMilli(), 10)
	}
	var accident [][]string
	for n := range victims {
		if _, err := app.do("SET", s.victim(n), s.values[n]); err != nil {
			return err
		}
		accident = append(accident, []string{"DEL", s.victim(n)})
	}
	if s.scenario == "flush" {
		accident = [][]string{{"FLUSHALL"}}
	}

	s.culprit, s.before = script.nc.LocalAddr().String(), now()
	for _, command := range accident {
		if _, err := script.do(command...); err != nil {
			return err
		}
	}
	s.after = now()
	return nil
}

// awaitSealing waits until at most so many segments are left to compress.
func awaitSealing(ctx context.Context, c *conn, most int) error {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		text, err := c.info("persistence", "log_segments_to_seal")
		if n, _ := strconv.Atoi(text); err != nil || n <= most {
			return err
		}
	}
	return ctx.Err()
}
