package crowd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/kevydb/kevy/internal/bench"
)

// findEtcd returns the etcd among the peers or in PATH, or "".
func findEtcd() string {
	peer, _ := exec.LookPath(filepath.Join(cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers"), "etcd", "bin", "etcd"))
	inPath, _ := exec.LookPath("etcd")
	return cmp.Or(peer, inPath)
}

// quietEtcd is the case without a writer, for watches of etcd. Each has its own connection.
func quietEtcd(ctx context.Context, path, dir string, backlog int) (row ReturnRow, err error) {
	var urls [2]string
	for i := range urls {
		port, err := bench.FreePort()
		if err != nil {
			return row, err
		}
		urls[i] = fmt.Sprint("http://127.0.0.1:", port)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*waitLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, "--data-dir", dir, "--listen-client-urls", urls[0],
		"--advertise-client-urls", urls[0], "--listen-peer-urls", urls[1], "--initial-advertise-peer-urls", urls[1],
		"--initial-cluster", "default="+urls[1])
	if err := cmd.Start(); err != nil {
		return row, err
	}
	defer func() { cancel(); _ = cmd.Wait() }()

	withClient := func(use func(*clientv3.Client) error) error {
		c, err := clientv3.New(clientv3.Config{Endpoints: urls[:1], Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		return errors.Join(use(c), c.Close())
	}
	if err := withClient(func(c *clientv3.Client) error { return fillEtcd(ctx, c, backlog) }); err != nil {
		return row, err
	}

	began, results := time.Now(), make(chan error)
	cpu, err := cpuOf(cmd.Process.Pid, func() (err error) {
		for i := range quietConsumers {
			go func() {
				results <- withClient(func(c *clientv3.Client) error {
					if r := <-c.Watch(ctx, absence{}.prefix(i), clientv3.WithPrefix(), clientv3.WithRev(1)); len(r.Events) != 1 {
						return cmp.Or(r.Err(), errors.New("a watch has not got its event"))
					}
					return nil
				})
			}()
		}
		for range quietConsumers {
			err = cmp.Or(err, <-results)
		}
		return err
	})
	return ReturnRow{Current: time.Since(began).Seconds(), CPU: cpu.Seconds()}, err
}

// fillEtcd writes the backlog, and then a key for each consumer.
func fillEtcd(ctx context.Context, c *clientv3.Client, backlog int) error {
	const perTransaction = 100
	var puts []clientv3.Op
	for i := -backlog; i < quietConsumers; i++ {
		key := fmt.Sprint("other:", -i%keys)
		if i >= 0 {
			key = absence{}.prefix(i)
		}
		if puts = append(puts, clientv3.OpPut(key, value)); len(puts) == perTransaction || i == quietConsumers-1 {
			if _, err := c.Txn(ctx).Then(puts...).Commit(); err != nil {
				return err
			}
			puts = nil
		}
	}
	return nil
}
