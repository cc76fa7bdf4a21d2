package listen

import (
	"crypto/rand"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
)

// TLSFiles returns the TLS files and protocols of a configuration, for connections in both
// directions.
func TLSFiles(cfg *config.Config) *client.TLS {
	return &client.TLS{
		CACert: cfg.TLSCACert, CADir: cfg.TLSCADir, Cert: cfg.TLSCert, Key: cfg.TLSKey, Protocols: cfg.TLSProtocols,
		VerifyName: cfg.TLSVerifyName, From: cfg.BindSourceAddr,
	}
}

// TLSConfig returns the configuration for the TLS port that the settings ask for. Errors name the
// setting to correct.
func TLSConfig(cfg *config.Config) (*tls.Config, error) {
	if cfg.TLSCert == "" || cfg.TLSKey == "" {
		return nil, errors.New("tls-port needs tls-cert-file and tls-key-file: PEM files of a certificate and its key")
	}
	files := TLSFiles(cfg)
	out, err := files.Common()
	if err != nil {
		return nil, err
	}

	switch cfg.TLSAuthClients {
	case "yes":
		out.ClientAuth = tls.RequireAndVerifyClientCert
	case "optional":
		out.ClientAuth = tls.VerifyClientCertIfGiven
	}

	// Without a CA, Go would accept client certificates of every public CA that the system trusts.
	if !cfg.HasCA() {
		if cfg.TLSAuthClients == "no" {
			return out, nil
		}
		return nil, errors.New(
			"tls-auth-clients needs tls-ca-cert-file, the CA that signs the clients' certificates " +
				"(tls-auth-clients no: clients need none)")
	}
	out.ClientCAs, err = files.Authorities()
	return out, err
}

const (
	// tlsLookEvery is the shortest time between two looks at whether the TLS files have changed.
	tlsLookEvery = time.Second
	// tlsLoadEvery is the age at which the configuration is made again even if no file has changed.
	// That replaces the key that encrypts session tickets, which is as old as the configuration.
	tlsLoadEvery = 24 * time.Hour
)

// certificates is the configuration of the TLS port. Tools renew certificates at the same paths, so
// a handshake checks whether the files have changed. If a new file can't be used, the previous
// configuration stays in force.
type certificates struct {
	current atomic.Pointer[tls.Config]
	expiry  atomic.Pointer[Expiry]
	looked  atomic.Int64 // time of the last look at the files, unix nanoseconds

	mu     sync.Mutex     // guards the following
	from   *config.Config // the configuration that names the files
	stamps [4]fileStamp   // the files as they were when they were read
	loaded time.Time      // when current was made
}

// forListener returns the configuration of the TLS port. Each handshake uses the newest settings
// of CONFIG SET, and the files as they are at that time.
func (t *certificates) forListener(logger *slog.Logger) *tls.Config {
	return &tls.Config{
		// This minimum is for the error to a client that can't be served. The configuration in
		// force has a minimum of its own.
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			if t.mayLook(time.Now()) {
				t.look(logger)
			}
			return t.current.Load(), nil
		},
	}
}

// fileStamp identifies the version of a file that was read.
type fileStamp struct {
	info os.FileInfo // nil if there is no such file
}

func stampOf(path string) fileStamp {
	if path == "" {
		return fileStamp{}
	}
	info, err := os.Stat(path)
	if err != nil {
		return fileStamp{}
	}
	return fileStamp{info}
}

func (s fileStamp) same(other fileStamp) bool {
	if s.info == nil || other.info == nil {
		return s.info == other.info
	}
	return os.SameFile(s.info, other.info) && s.info.Size() == other.info.Size() &&
		s.info.ModTime().Equal(other.info.ModTime())
}

func stampsOf(cfg *config.Config) [4]fileStamp {
	return [4]fileStamp{stampOf(cfg.TLSCert), stampOf(cfg.TLSKey), stampOf(cfg.TLSCACert), stampOf(cfg.TLSCADir)}
}

// load reads the files that cfg names, and puts them into force for new handshakes.
func (t *certificates) load(cfg *config.Config, now time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.from = cfg
	return t.loadLocked(stampsOf(cfg), now)
}

// loadLocked is load for files whose stamps were taken before. REQUIRES: t.mu held.
func (t *certificates) loadLocked(stamps [4]fileStamp, now time.Time) error {
	// Keep the stamps even if the files can't be used, so that one problem is reported once.
	t.stamps = stamps
	next, err := TLSConfig(t.from)
	if err != nil {
		return err
	}

	// The new key makes tickets of the previous configuration invalid. Otherwise such a ticket could
	// let in a client whose CA has been withdrawn.
	var key [32]byte
	_, _ = rand.Read(key[:]) // never fails
	next.SetSessionTicketKeys([][32]byte{key})
	t.loaded = now
	t.current.Store(next)
	t.expiry.Store(expiryOf(next))
	return nil
}

// mayLook returns true for one of the callers in each second.
func (t *certificates) mayLook(now time.Time) bool {
	last := t.looked.Load()
	return now.UnixNano()-last >= int64(tlsLookEvery) && t.looked.CompareAndSwap(last, now.UnixNano())
}

// look calls refresh, and logs the result.
func (t *certificates) look(logger *slog.Logger) {
	switch tried, err := t.refresh(time.Now()); {
	case err != nil:
		logger.Error("the changed TLS files can't be used; the previous ones still are", "error", err)
	case tried:
		logger.Info("TLS files loaded again")
	}
}

// refresh loads the files again if one of them has changed. tried reports whether it had to.
func (t *certificates) refresh(now time.Time) (tried bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	stamps := stampsOf(t.from)
	same := now.Sub(t.loaded) < tlsLoadEvery
	for i := range stamps {
		same = same && stamps[i].same(t.stamps[i])
	}
	if same {
		return false, nil
	}
	return true, t.loadLocked(stamps, now)
}
