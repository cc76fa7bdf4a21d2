package stats

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
)

type caller struct{}

func (caller) AddrAndName() (addr, name string) { return "addr", "name" }

func call(line string, took time.Duration, reply int) Call {
	args := bytes.Fields([]byte(line))
	cmd, bad := command.Resolve(args)
	if cmd == nil {
		panic(bad)
	}
	return Call{cmd, args, took, reply}
}

// quietOutliers returns outliers whose logs are off.
func quietOutliers() *Outliers {
	o := new(Outliers)
	for _, l := range []*CommandLog{&o.Slow, &o.LargeRequests, &o.LargeReplies} {
		l.Configure(-1, 10)
	}
	return o
}

// TestTallyEqualsCounters checks that calls counted by a loop give the same counters and
// percentiles as calls counted directly.
func TestTallyEqualsCounters(t *testing.T) {
	id := call("GET k", 0, 0).Cmd.ID
	direct, added, tally := NewCounters(), NewCounters(), NewTally()
	for i := range 1000 {
		took := time.Duration(i+1) * time.Microsecond
		direct.Count(id)
		direct.Time(id, took)
		if tally.Record(id, took); i%7 == 0 {
			tally.AddTo(added)
		}
	}
	tally.AddTo(added)

	for _, c := range []*Counters{direct, added} {
		got := c.Command(id)
		if got.Calls != 1000 || got.Micros() != 500500 || c.Totals().Commands != 1000 {
			t.Errorf("%+v", got)
		}
		for _, p := range []float64{1, 50, 99.9} {
			if us := new(got.Latency.Counts()).Percentile(p); us < p*10 || us > p*10*17/16 {
				t.Errorf("percentile %v is %v µs", p, us)
			}
		}
		if c.Reset(); c.Command(id) != (Command{}) || c.Totals() != (Totals{}) {
			t.Error("counters are left after Reset")
		}
	}
}

func TestErrorCodesAreBounded(t *testing.T) {
	c := NewCounters()
	for i := range 2 * maxErrorCodes {
		c.ErrorReply(fmt.Sprint("E", i, " text"))
		c.Failed(0, []byte("-E0\r\n"))
	}
	if got := c.Errors(); len(got) != maxErrorCodes || got["E0"] != 2*maxErrorCodes+1 {
		t.Error(got)
	}
}

func TestRates(t *testing.T) {
	c, now := NewCounters(), time.Now()
	for i := range uint64(2 * rateSlots) {
		c.Count(0)
		c.SampleRates(now.Add(time.Duration(i)*time.Second/2), 100*i, 0)
	}
	if commands, in, out := c.Rates(); commands != 2 || in != 200 || out != 0 {
		t.Error(commands, in, out)
	}
}

// TestThreshold checks that the quick test lets no call pass that a log or LATENCY wants.
func TestThreshold(t *testing.T) {
	c := call("GET k", 2*time.Millisecond, 50) // the request has 20 bytes
	for name, set := range map[string]func(o *Outliers){
		"slow":    func(o *Outliers) { o.Slow.Configure(2000, 1) },
		"request": func(o *Outliers) { o.LargeRequests.Configure(20, 1) },
		"reply":   func(o *Outliers) { o.LargeReplies.Configure(50, 1) },
		"latency": func(o *Outliers) { o.Latency.SetThreshold(2) },
	} {
		o := quietOutliers()
		off := o.Threshold()
		set(o)
		on := o.Threshold()
		o.Note(c, caller{})
		n := o.Slow.Len() + o.LargeRequests.Len() + o.LargeReplies.Len() + len(o.Latency.Events())
		if off.Reached(c.Took, c.Reply, c.Args) || !on.Reached(c.Took, c.Reply, c.Args) || n != 1 {
			t.Errorf("%s: thresholds %+v and %+v, %d entries", name, off, on, n)
		}
	}
}

type monitor struct{ lines []string }

func (m *monitor) ShowLine(line []byte) { m.lines = append(m.lines, string(line)) }

func TestPasswordsAreHidden(t *testing.T) {
	o, m := quietOutliers(), new(monitor)
	o.Slow.Configure(0, 1)
	monitors := Monitors{OnChange: func(bool) {}}
	monitors.Set(m, true)
	for _, line := range []string{
		"AUTH u secret", "HELLO 3 auth u secret", "ACL SETUSER u >secret", "CONFIG SET port 1 RequirePass secret",
		"MIGRATE h 1 k 0 1 AUTH secret", "MIGRATE h 1 k 0 1 AUTH2 u secret",
	} {
		c := call(line, 0, 0)
		o.Slow.add(&c, caller{}, 0)
		monitors.Show(c.Cmd, c.Args, 0, "addr")
		for _, shown := range []string{fmt.Sprint(o.Slow.Newest(-1)), m.lines[len(m.lines)-1]} {
			if strings.Contains(shown, "secret") || !strings.Contains(shown, "(redacted)") {
				t.Errorf("%s is shown as %s", line, shown)
			}
		}
	}
}

func TestLatencyKeepsOneSamplePerSecond(t *testing.T) {
	var l Latency
	l.Add("e", 0, 900)
	for at := range int64(latencySamples) {
		l.Add("e", at+1, 7)
		l.Add("e", at+1, 5)
	}
	e, _ := l.Event("e")
	if e.MaxMS != 900 || len(e.Samples) != latencySamples || !slices.Equal(e.Samples[:2], []Sample{{1, 7}, {2, 7}}) {
		t.Errorf("%+v", e)
	}
	if n := l.Reset([][]byte{[]byte("e"), []byte("e"), []byte("none")}); n != 1 || len(l.Events()) != 0 {
		t.Errorf("Reset removed %d events", n)
	}
}

func TestHistogram(t *testing.T) {
	for _, ns := range []uint64{0, 1, 15, 16, 17, 31, 32, 1000, 123456, 1e9, 1 << 40} {
		i := bucketOf(time.Duration(ns))
		if top := bucketTop(i); top < ns || float64(top) > float64(ns)*1.07+1 {
			t.Errorf("%d ns: bucket %d ends at %d", ns, i, top)
		}
	}
	var h Histogram
	for i := range 1000 {
		h.add(time.Duration(i) * time.Microsecond)
	}
	for p, want := range map[float64]float64{0: 0, 50: 500, 99: 990, 100: 999} {
		if got := new(h.Counts()).Percentile(p); got < want*0.93 || got > want*1.07+1 {
			t.Errorf("p%v = %v, want about %v", p, got, want)
		}
	}
	h.add(1 << 62)
	h.add(-5)
}
