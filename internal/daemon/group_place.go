package daemon

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup/found"
	"github.com/kevydb/kevy/internal/server/nodeport"
)

// askFoundersLimit is how long a node waits for an answer that only saves it some work.
const askFoundersLimit = time.Second

// locateNode finds the server's place in its replica group, before the data directory is opened. It
// returns nil for a server outside a group. A signal ends it with engine.ErrLoadStopped.
func locateNode(cfg *config.Config, logger *slog.Logger, signals <-chan os.Signal) (*groupNode, error) {
	if !cfg.InGroup() {
		return nil, nil
	}
	g := &groupNode{cfg: cfg, logger: logger, refused: make(chan error, 1)}
	return g, g.unlessStopped(signals, g.locate)
}

// unlessStopped runs a step of the start. A signal ends it with engine.ErrLoadStopped.
func (g *groupNode) unlessStopped(signals <-chan os.Signal, step func(context.Context) error) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- step(ctx) }()

	select {
	case err := <-done:
		return err
	case sig := <-signals:
		g.logger.Info("stopping", "signal", sig.String())
		return engine.ErrLoadStopped
	}
}

// locate finds the node's address, and the number of shards for a new data directory.
func (g *groupNode) locate(ctx context.Context) (err error) {
	if g.place, err = found.Locate(ctx, g.cfg, found.ThisMachine(), g.logger); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(g.cfg.Dir, "MANIFEST")); err != nil {
		ctx, cancel := context.WithTimeout(ctx, askFoundersLimit)
		defer cancel()
		g.shards = found.AskShards(ctx, g.dialer(), g.cfg.ClusterGroup, g.cfg.FounderAddrs())
	}
	return nil
}

// again returns a node at the same place that has not started, and wants this number of shards.
func (g *groupNode) again(shards int) *groupNode {
	return &groupNode{
		cfg: g.cfg, logger: g.logger, place: g.place, shards: shards, emptied: true, refused: make(chan error, 1),
	}
}

// dialer connects to other nodes before the server exists.
func (g *groupNode) dialer() nodeport.Dialer { return func() *config.Config { return g.cfg } }

// etcdFounders returns the ordinary addresses of the nodes that run the built-in etcd.
func etcdFounders(cfg *config.Config) (addrs []string) {
	if len(cfg.ClusterEtcd) > 0 {
		return nil
	}
	for _, f := range cfg.Founders() {
		addrs = append(addrs, f.Addr())
	}
	return addrs
}
