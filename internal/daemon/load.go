package daemon

import (
	"cmp"
	"os"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server"
)

// quickLoad is how long a load may take with the ports closed. Scripts that only wait for an open
// port then never meet -LOADING from a small store.
const quickLoad = time.Second

// loadStore opens the data directory. If that takes longer than quickLoad, a stand-in answers on
// the ports until the store is open. A signal ends the load with engine.ErrLoadStopped.
func loadStore(
	cfg *config.Config, o engine.Options, signals <-chan os.Signal,
) (eng *engine.Engine, report *engine.Report, err error) {
	var loading engine.Loading
	o.Loading = &loading
	if cfg.Diskless {
		keepInMemory(&o, cfg)
	}
	// failpoint: store-options
	began, loaded := time.Now(), make(chan struct{})
	go func() {
		defer close(loaded)
		eng, report, err = engine.Open(o)
	}()

	slow := time.After(quickLoad)
	for {
		select {
		case <-loaded:
			return eng, report, err
		case <-slow:
			o.Logger.Info("loading: clients get -LOADING until all keys are in memory")
			defer server.StandIn(cfg, began, loading.Progress, o.Logger)()
		case sig := <-signals:
			o.Logger.Info("stopping", "signal", sig.String())
			loading.Stop()

			// Wait for the directory to close cleanly, so that the cursors of consumers and replicas
			// stay valid. The load may have ended before it saw the stop.
			<-loaded
			if err == nil {
				err = cmp.Or(eng.Close(true), engine.ErrLoadStopped)
			}
			return nil, nil, err
		}
	}
}
