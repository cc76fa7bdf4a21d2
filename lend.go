package kevy

import (
	"errors"

	"github.com/kevydb/kevy/internal/loan"
)

// Lend shares the store with a server, and returns the store's configuration. It is for package
// kevyserve, which programs use instead. A store has at most one server at a time.
func (s *Store) Lend(l *loan.Loan) (Config, error) {
	if err := s.begin(); err != nil {
		return Config{}, err
	}
	defer s.mu.RUnlock()
	if s.cfg.ReadOnly {
		return Config{}, errors.New("kevy: a store with Config.ReadOnly can't be served")
	}
	if s.replica != nil {
		return Config{}, errors.New("kevy: a replica can't be served: connect to its primary, " + s.cfg.ReplicaOf)
	}

	l.Engine, l.Undoer, l.Return = s.e, &s.undoer, func() { s.loan.CompareAndSwap(l, nil) }
	if !s.loan.CompareAndSwap(nil, l) {
		return Config{}, errors.New("kevy: the store is served already: close that server first")
	}
	return s.cfg, nil
}

// recall stops the server that the store is lent to. REQUIRES: s.mu held for writing.
func (s *Store) recall() {
	if l := s.loan.Load(); l != nil {
		l.Recall()
	}
}
