package daemon

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	embedded "github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestSlowLoad holds up the load of a snapshot. Meanwhile the port must answer -LOADING, and INFO
// only after a login. Then the load ends, or SIGTERM ends it. In both cases the port is free and
// the directory is clean.
func TestSlowLoad(t *testing.T) {
	const keys = 5000
	dir := t.TempDir()
	store, err := embedded.Open(embedded.DefaultConfig().WithDir(dir))
	for i := 0; i < keys && err == nil; i++ {
		err = store.Set(strconv.Itoa(i), []byte("v"))
	}
	if saved := store.Snapshot(); errors.Join(err, saved, store.Close()) != nil {
		t.Fatal(err, saved)
	}

	for _, signalled := range []bool{true, false} {
		free, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		free.Close()
		addr := free.Addr().String()
		_, port, _ := net.SplitHostPort(addr)
		cfg, err := config.Load([]string{"--dir", dir, "--port", port, "--requirepass", "secret"}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}

		slowDisk, proceed := faultfs.New(vfs.OS()), make(chan struct{})
		slowDisk.Inject(faultfs.OnPath("snapshots", func(faultfs.Op) error { <-proceed; return nil }))
		o := engineOptions(cfg, slog.New(slog.DiscardHandler))
		o.Log.FS = slowDisk
		signals := make(chan os.Signal)
		var load sync.WaitGroup
		var eng *engine.Engine
		var report *engine.Report
		var failure error
		load.Go(func() { eng, report, failure = loadStore(cfg, o, signals) })

		askWhileLoading(t, addr)
		if signalled {
			signals <- syscall.SIGTERM
		}
		close(proceed)
		load.Wait()

		switch {
		case signalled && !errors.Is(failure, engine.ErrLoadStopped):
			t.Fatalf("after SIGTERM: %v", failure)
		case !signalled && (failure != nil || report.Keys != keys || !report.Log.Clean):
			t.Fatalf("the load after a stopped one: %+v, %v", report, failure)
		case !signalled:
			eng.Close(true)
		}
		if c, err := wire.Dial(addr); err == nil {
			c.Close()
			t.Error("the stand-in keeps the port")
		}
	}
}

func askWhileLoading(t *testing.T, addr string) {
	t.Helper()
	var c *wire.Conn
	wait.NoError(t, "the port is open", func() (err error) {
		c, err = wire.Dial(addr)
		return err
	})
	defer c.Close()
	for _, step := range [][2]string{
		{"PING", "-LOADING"},
		{"INFO", "-NOAUTH"},
		{"AUTH wrong", "-WRONGPASS"},
		{"AUTH secret", "+OK"},
		{"INFO", "\r\nloading:1\r\n"},
		{"GET 1", "-LOADING"},
	} {
		if r, err := c.Do(strings.Fields(step[0])...); err != nil || !strings.Contains(string(r.Raw), step[1]) {
			t.Errorf("%s: %q, %v", step[0], r.Raw, err)
		}
	}
}
