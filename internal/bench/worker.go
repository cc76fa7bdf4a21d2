package bench

import (
	"bytes"
	"strconv"
	"time"
)

// keyDigits are the digits of a key, as in redis-benchmark: key:000000000042.
const keyDigits = 12

// worker is one connection's share of a load.
type worker struct {
	conn *conn
	keys *chooser
	o    *LoadOptions
	sent int        // requests so far
	reqs []template // sent in turn; of Mix: GET, SET
	hist Histogram

	written int64 // bytes
	pass    pass  // of a Script
}

// template is a request with the places of its keys' numbers.
type template struct {
	text []byte
	keys []int // offsets of the digits; the three bytes before ':' are the prefix
}

// newTemplate makes a template of args in which each key is given as placeholder.
func newTemplate(args ...string) template {
	text := appendCommand(nil, args...)
	return template{text: text, keys: places(text, KeyNumber)}
}

// places returns the offsets of a placeholder in text.
func places(text []byte, placeholder string) (offsets []int) {
	for at := 0; ; at += keyDigits {
		i := bytes.Index(text[at:], []byte(placeholder))
		if i < 0 {
			return offsets
		}
		at += i
		offsets = append(offsets, at)
	}
}

// putNumber overwrites the placeholder at the start of b with n.
func putNumber(b []byte, n uint64) {
	for i := keyDigits - 1; i >= 0; i-- {
		b[i] = '0' + byte(n%10)
		n /= 10
	}
}

// KeyNumber stands for the number of a key in a request. Its length is keyDigits.
const KeyNumber = "{key number}"

// appendTo appends the request for the keys that next draws.
func (t *template) appendTo(out []byte, next func() uint64, every uint64) []byte {
	at := len(out)
	out = append(out, t.text...)
	for _, k := range t.keys {
		n := next()
		if every > 0 && n%every == 0 {
			copy(out[at+k-4:], "hit")
		}
		putNumber(out[at+k:], n)
	}
	return out
}

func newWorkers(t *Target, o *LoadOptions) ([]*worker, error) {
	reqs := o.Op.templates(o.Size)
	if o.Script != nil {
		reqs = o.Script.templates
	}
	choosers := newChoosers(o.Clients, o.Keys, o.Dist, o.Seed)
	var out []*worker
	for i := range o.Clients {
		c, err := t.dialAs(o.Name)
		if err != nil {
			for _, w := range out {
				w.conn.close()
			}
			return nil, err
		}
		out = append(out, &worker{conn: c, keys: choosers[i], o: o, reqs: reqs})
	}
	return out, nil
}

// request appends one command.
func (w *worker) request(out []byte) []byte {
	i := w.sent % len(w.reqs)
	w.sent++
	if w.o.Script != nil {
		return w.o.Script.appendRequest(out, i, &w.pass, w.keys)
	}
	if w.o.Generate != nil {
		return w.o.Generate(out, w.keys.key(), w.keys.rng)
	}
	if w.o.Op == Mix {
		i = 1
		if w.keys.rng.Float64() < w.o.ReadPart {
			i = 0
		}
	}
	return w.reqs[i].appendTo(out, w.keys.key, w.o.Every)
}

// reply reads the reply to the worker's request with the given number.
func (w *worker) reply(request int) error {
	if w.o.Script == nil {
		return w.conn.skip()
	}
	return w.o.Script.checkReply(w.conn, request%len(w.reqs))
}

// run sends pipelines until the loader has no more. i is the worker's number: at a given rate the
// workers begin one after the other.
func (w *worker) run(l *loader, i int) error {
	pace := newPace(l.begin, w.o, i)

	// WAIT has no timeout, so its reply always means that the replicas have the writes. It does not
	// count as a command.
	var wait []byte
	waits := 0
	if w.o.Wait > 0 {
		wait, waits = appendCommand(nil, "WAIT", strconv.Itoa(w.o.Wait), "0"), 1
	}

	for {
		start := pace.wait()
		n := l.take(w.o.Pipeline)
		if n == 0 {
			return nil
		}
		for range n {
			w.conn.out = w.request(w.conn.out)
		}
		w.conn.out = append(w.conn.out, wait...)
		w.written += int64(len(w.conn.out))
		now := time.Now()
		if start.IsZero() {
			start = now
		}
		if err := w.conn.nc.SetDeadline(now.Add(ioLimit)); err != nil {
			return err
		}
		if err := w.conn.send(); err != nil {
			return err
		}
		for at := range n + waits {
			if err := w.reply(w.sent - n + at); err != nil && (!w.o.Moved || !isMoved(err)) {
				return err
			}
		}
		w.hist.Record(time.Since(start), n)
		l.done.Add(uint64(n))
	}
}

// pace spaces the pipelines of one worker.
type pace struct {
	interval time.Duration // 0: no pace
	next     time.Time
}

func newPace(begin time.Time, o *LoadOptions, worker int) pace {
	if o.Rate == 0 {
		return pace{}
	}
	interval := time.Duration(float64(o.Pipeline*o.Clients) / o.Rate * float64(time.Second))
	return pace{interval: interval, next: begin.Add(interval * time.Duration(worker) / time.Duration(o.Clients))}
}

// wait waits for the next pipeline's turn. If its turn is past, because the one before it took
// long, it returns that turn: the latency counts from there. Else it returns zero: from now.
func (p *pace) wait() time.Time {
	if p.interval == 0 {
		return time.Time{}
	}
	turn := p.next
	p.next = p.next.Add(p.interval)
	if d := time.Until(turn); d > 0 {
		time.Sleep(d)
		return time.Time{}
	}
	return turn
}
