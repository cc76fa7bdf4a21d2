package server

import (
	"log/slog"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/erasure"
	"github.com/kevydb/kevy/resp"
)

// clientConfig returns the settings as clients see them, read-only.
func (srv *Server) clientConfig() *config.Config {
	// A directory keeps the number of shards with which it was created, whatever the setting says.
	cfg := new(*srv.shownConfig())
	cfg.Shards = int64(srv.eng.Shards())

	cfg.HideSecrets()

	// kevy follow has no password by default. Its clients must not learn that of Redis.
	if !cfg.Follow.IsZero() {
		cfg.MasterAuth = ""
	}
	return cfg
}

func configGet(s *session, args [][]byte) {
	patterns := make([]string, 0, len(args)-2)
	for _, a := range args[2:] {
		patterns = append(patterns, string(a))
	}

	pairs := s.srv.clientConfig().Show(patterns, func(pattern, name string) bool {
		return command.Match([]byte(ascii.Lower(pattern)), []byte(name))
	})
	s.w.Map(len(pairs))
	for _, p := range pairs {
		s.w.BulkString(p.Name)
		s.w.BulkString(p.Value)
	}
}

// configSet is CONFIG SET name value ... It changes all the settings or, after an error, none.
func configSet(s *session, args [][]byte) {
	if len(args)%2 != 0 {
		s.w.Error(msgSyntax)
		return
	}
	var pairs []config.Pair
	for i := 2; i < len(args); i += 2 {
		if (isName(args[i], "replicaof") || isName(args[i], "slaveof")) && s.refusedInGroup("CONFIG SET replicaof") {
			return
		}
		pairs = append(pairs, config.Pair{Name: string(args[i]), Value: string(args[i+1])})
	}

	// Tools write back all that CONFIG GET has shown, also the settings that need a restart.
	srv := s.srv
	shown := srv.clientConfig()
	for i, p := range pairs {
		pairs[i] = srv.config().FromShown(shown, p)
	}

	if srv.access.shared.SetsPassword(pairs) {
		s.changeSharedUsers(args)
		return
	}
	rest, err := srv.changeConfig(pairs)
	if err != nil {
		s.w.Error(err.Error())
		return
	}
	s.onLoop(func() { srv.applyToShards(rest) })
	if rest.snapshots && !s.multi.running {
		s.args = longcopy.CloneArgs(args)
		s.startJob(jobRuns, func(j *job) {
			srv.applyRetention(rest)
			j.w.OK()
		})
		return
	}
	s.onLoop(func() { srv.applyRetention(rest) })
	s.w.OK()
}

// changeConfig stores new settings, and puts those into force that need no shard lock. A
// transaction calls it with shard locks held, so nothing may take one under cfgMu.
func (srv *Server) changeConfig(pairs []config.Pair) (rest shardSettings, err error) {
	srv.cfgMu.Lock()
	defer srv.cfgMu.Unlock()
	old := srv.config()
	next, changed, err := old.Change(pairs)
	if err == nil {
		err = srv.access.shared.CheckConfig(next)
	}
	if err == nil && next.HistoryMaxAge != old.HistoryMaxAge {
		err = erasure.CheckMaxAge(srv.eng, srv.archived(), next)
	}
	if err != nil {
		return rest, err
	}

	// If one setting can't be put into force, put all the previous values back.
	if rest, err = srv.applyAll(next, changed); err != nil {
		if _, err := srv.applyAll(old, changed); err != nil { // they were in force a moment ago
			srv.log.Error("CONFIG SET failed, and the previous values could not be restored", "error", err)
		}
		return rest, err
	}

	srv.cfg.Store(next)
	srv.access.recheckNodes() // for protected-mode
	srv.warnUnits(pairs)
	return rest, nil
}

// warnUnits logs the durations and sizes that probably lack their unit.
func (srv *Server) warnUnits(pairs []config.Pair) {
	for _, p := range pairs {
		if unit := config.AssumedUnit(p.Name, p.Value); unit != "" {
			srv.log.Warn("a number without a unit is read as "+unit+": write a unit, as in 12h or 512mb", "setting", p.Name,
				"given", p.Value)
		}
	}
}

// SlogLevel returns the level of package slog for a level of Redis.
func SlogLevel(level string) slog.Level {
	switch level {
	case "debug":
		return slog.LevelDebug
	case "verbose":
		return slog.LevelDebug + 1
	case "warning":
		return slog.LevelWarn
	case "nothing":
		return slog.LevelError + 100
	}
	return slog.LevelInfo
}

func configResetStat(s *session, _ [][]byte) {
	net := s.srv.rs.Stats()
	s.srv.netBase.Store(&net)
	s.srv.stats.Reset()
	s.srv.memory.ResetPeak()
	s.onLoop(s.srv.eng.ResetStats)
	s.w.OK()
}

func configRewrite(s *session, _ [][]byte) {
	if s.srv.config().File == "" {
		s.w.Error("ERR The server is running without a config file")
		return
	}
	if s.multi.running && len(s.after) > 0 { // the file must have the settings that the transaction changes at its end
		s.w.OK()
		s.onLoop(func() { _ = s.srv.rewriteConfig() })
		return
	}
	s.parkRun(func(w *resp.Writer) {
		if err := s.srv.rewriteConfig(); err != nil {
			w.Error("ERR Rewriting config file: " + err.Error())
			return
		}
		w.OK()
	})
}

// rewriteConfig updates the configuration file. It returns an error and also logs it.
func (srv *Server) rewriteConfig() error {
	srv.cfgMu.Lock()
	defer srv.cfgMu.Unlock()
	cfg := srv.shownConfig().Clone()
	cfg.Users = srv.access.configured(cfg)
	if cfg.InGroup() { // a node does not start with replicaof
		cfg.ReplicaOf = config.HostPort{}
	}
	err := cfg.Rewrite()
	if err != nil {
		srv.log.Warn("CONFIG REWRITE failed", "error", err)
	}
	return err
}
