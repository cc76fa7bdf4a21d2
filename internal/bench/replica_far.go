package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/kevydb/kevy/internal/bench/distance"
)

// farLink is a link to another region.
var farLink = distance.Link{RTT: 80 * time.Millisecond, Mbit: 20}

// FarOptions say what FarReplicas measures.
type FarOptions struct {
	Kevy, Redis string    // the programs; Redis may be empty
	Session     Generator // stores a session as JSON
	Time        time.Duration
	Progress    *Progress
}

// FarRow is what a replica of one program needs of its link. kevy has 16 shards.
type FarRow struct {
	Name string `json:"name"`
	// CopyBytes is for the first copy of 2,000 sessions, each rewritten 15 times since a snapshot.
	CopyBytes float64 `json:"first_copy_bytes"`
	// SetBytes is for a SET of 100 bytes, at 1,000 a second. The link has no delay for this, so that
	// few writes share a message.
	SetBytes float64 `json:"bytes_per_set"`
	// Sessions is how many the replica takes in a second over farLink, while more are waiting.
	Sessions float64 `json:"sessions_per_second"`
}

// FarReplicas measures a replica of each program behind a proxy.
func FarReplicas(ctx context.Context, o FarOptions) (rows []FarRow, err error) {
	programs := []copier{{kevyName, o.Kevy, KevyCommand(NoSnapshots...).With("--shards", "16")}}
	if o.Redis != "" {
		programs = append(programs, redisCopier(o.Redis, "no"))
	}
	for _, p := range programs {
		row, err := p.far(ctx, &o)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func (p copier) far(ctx context.Context, o *FarOptions) (row FarRow, err error) {
	dir, err := os.MkdirTemp("", "kevy-bench-")
	if err != nil {
		return row, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	b := &replicaBench{copier: p, o: &FeedOptions{Frames: 1, Size: 1, Progress: o.Progress}}
	stop, err := b.start(ctx, dir)
	if err != nil {
		return row, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	link, err := distance.Start(b.source.Addr, distance.Link{})
	if err != nil {
		return row, err
	}
	defer link.Close()

	// step does nothing after an error.
	step := func(f func() error) {
		if err == nil {
			err = f()
		}
	}
	write := func(load LoadOptions) {
		load.Keys, load.Progress = 2000, o.Progress
		step(func() error { _, err := Load(ctx, b.source, load); return err })
	}
	catchUp := func() { step(func() error { return inStep(ctx, b.source, b.replica) }) }

	step(func() error { _, err := Ask(b.source.Addr, "SAVE"); return err })
	write(LoadOptions{Generate: o.Session, Count: 16 * 2000, Clients: 1})
	step(func() error { return replicaOf(b.replica, &Target{Addr: link.Addr}) })
	catchUp()
	copied := link.Counts()
	row = FarRow{Name: p.name, CopyBytes: float64(copied.Down)}

	sets := uint64(max(o.Time.Milliseconds(), 100))
	write(LoadOptions{Generate: setRandom, Count: sets, Clients: 1, Pipeline: 1, Rate: 1000})
	catchUp()
	row.SetBytes = float64(link.Since(copied).Down) / float64(sets)

	// The source takes the sessions far faster than the link carries them. The first batch fills the
	// buffers on the way.
	link.Set(farLink)
	for _, sessions := range []uint64{2 * sets, 10 * sets} {
		began := time.Now()
		write(LoadOptions{Generate: o.Session, Count: sessions, Clients: 1, Pipeline: 100, Seed: sessions})
		catchUp()
		row.Sessions = float64(sessions) / time.Since(began).Seconds()
	}
	return row, err
}

// setRandom stores 100 bytes that do not compress.
func setRandom(out []byte, key uint64, r *rand.Rand) []byte {
	var value [100]byte
	for i := range value {
		value[i] = byte(r.Uint32())
	}
	return appendCommand(out, "SET", fmt.Sprint("key:", key), string(value[:]))
}
