package bill

import (
	"errors"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/bench"
)

// sampleEvery is how often a meter looks for the memory of children. Linux records the peak of the
// server's own memory.
const sampleEvery = 50 * time.Millisecond

// usage is what one server has used.
type usage struct {
	cpu     time.Duration
	written int64 // bytes
	peak    int64 // bytes of memory
}

// meter counts what a server and its children use.
type meter struct {
	pid    int
	before usage

	quit    chan struct{}
	sampler sync.WaitGroup
	peak    int64 // with the children
}

// startMeter begins to count. The caller must call stop, also after an error.
func startMeter(pid int) (*meter, error) {
	m := &meter{pid: pid, quit: make(chan struct{})}
	err := bench.ResetPeakRSS(pid)
	if err == nil {
		m.before, err = m.read()
	}
	m.sampler.Go(m.sample)
	return m, err
}

// read returns the totals of the process.
func (m *meter) read() (u usage, err error) {
	var errs [3]error
	u.cpu, errs[0] = bench.CPU(m.pid)
	u.written, errs[1] = bench.Written(m.pid)
	u.peak, errs[2] = bench.PeakRSS(m.pid)
	return u, errors.Join(errs[:]...)
}

func (m *meter) sample() {
	for tick := time.Tick(sampleEvery); ; {
		select {
		case <-m.quit:
			return
		case <-tick:
		}
		if children := bench.ChildMemory(m.pid); children > 0 {
			own, _ := bench.RSS(m.pid) // stop reports a server that is gone
			m.peak = max(m.peak, own+children)
		}
	}
}

// stop returns what was used since the start.
func (m *meter) stop() (usage, error) {
	close(m.quit)
	m.sampler.Wait()
	now, err := m.read()
	return usage{now.cpu - m.before.cpu, now.written - m.before.written, max(now.peak, m.peak)}, err
}
