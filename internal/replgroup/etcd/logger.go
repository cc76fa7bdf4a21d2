package etcd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// newLogger returns a logger for etcd. etcd warns many times a second while a peer is down, so its
// warnings and errors go to log at the debug level, and the rest nowhere. Where etcd would end the
// process, the logger calls fail and ends only the goroutine.
func newLogger(log *slog.Logger, fail func(error)) *zap.Logger {
	return zap.New(logCore{log}, zap.WithFatalHook(failHook(fail)), zap.WithPanicHook(failHook(fail)))
}

type failHook func(error)

func (fail failHook) OnWrite(e *zapcore.CheckedEntry, fields []zapcore.Field) {
	text := e.Message
	if cause, ok := values(fields)["error"]; ok {
		text += fmt.Sprint(": ", cause)
	}
	fail(errors.New(text))
	runtime.Goexit()
}

type logCore struct{ log *slog.Logger }

func (c logCore) Enabled(level zapcore.Level) bool {
	return level >= zapcore.WarnLevel && c.log.Enabled(context.Background(), slog.LevelDebug)
}

func (c logCore) With(fields []zapcore.Field) zapcore.Core {
	return logCore{c.log.With(attrs(fields)...)}
}

func (c logCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(e.Level) {
		return checked.AddCore(e, c)
	}
	return checked
}

func (c logCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	c.log.Debug("etcd: "+e.Message, attrs(fields)...)
	return nil
}

func (logCore) Sync() error { return nil }

func values(fields []zapcore.Field) map[string]any {
	enc := zapcore.NewMapObjectEncoder()
	for _, f := range fields {
		f.AddTo(enc)
	}
	return enc.Fields
}

func attrs(fields []zapcore.Field) (list []any) {
	all := values(fields)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, slog.Any(name, all[name]))
	}
	return list
}
