// Package jsonl is the sink that writes each event as a line of JSON.
//
// The URL is file:PATH, file:///ABSOLUTE/PATH, or stdout: for standard output. It has no options.
//
// # A file
//
// A position line begins the file and ends each commit, and the commit returns after fsync:
//
//	{"op":"position","name":"relay","position":"..."}
//
// Lines after the last position line are not committed, and a claim cuts them off. So each event is
// in the file once. The sink refuses a file that has lines of another program or another relay name
// at its end.
//
// The file PATH.position has a copy of the last position line, with the token of the relay that
// claimed last. A claim and a commit hold an flock on that file, and a commit compares the token
// first. A relay that is stopped inside a commit delays a takeover until it continues or dies.
//
// The copy of the position counts only if PATH is missing or empty, as after a rotation. Each
// commit opens PATH again, so a rotation needs no signal.
//
// # Standard output
//
// Standard output gets the events only. Nothing stores a position, so each run is a new relay.
//
// # Limits
//
//   - The directory must exist and be writable. The relay creates the file and FILE.position, both
//     with mode 0640.
//   - When the disk is full, the relay removes the incomplete commit, and tries again.
//   - With logrotate's copytruncate, the events between its copy and its truncation are lost.
//   - In a file name, %, ? and # are written as %25, %3F and %23.
package jsonl

import (
	"errors"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// Kind is the sink for files and standard output.
var Kind = sink.Kind{
	Schemes: []string{"file", "stdout"},
	Emits:   []sink.Emit{sink.Changes, sink.Keys, sink.Documents, sink.Outbox},
	Open:    open,
}

// open returns the sink for standard output or for a file. It touches no file.
func open(t sink.Target) (sink.Sink, error) {
	u := t.URL
	if u.RawQuery != "" || u.ForceQuery || u.Fragment != "" {
		return nil, errors.New("JSON lines have no options; in a file name, write ? as %3F and # as %23")
	}

	if u.Scheme == "stdout" {
		if u.Opaque+u.Host+u.Path != "" {
			return nil, errors.New("standard output has no address: write - or stdout:, or file:PATH for a file")
		}
		return &stream{out: t.Stdout}, nil
	}

	path, err := pathOf(u)
	if err != nil {
		return nil, err
	}
	return &file{given: path, name: t.Name, log: t.Log}, nil
}

// pathOf returns the absolute path that a file URL names.
func pathOf(u *url.URL) (path string, err error) {
	if u.User != nil || u.Host != "" && u.Host != "localhost" {
		return "", errors.New("a file has no host and no login: write file:PATH or file:///ABSOLUTE/PATH")
	}

	// url.Parse leaves the relative path of file:PATH opaque, with its escapes.
	path = u.Path
	if u.Opaque != "" {
		if path, err = url.PathUnescape(u.Opaque); err != nil {
			return "", errors.New("in a file name, write % as %25")
		}
	}

	if path == "" || strings.HasSuffix(path, "/") || strings.ContainsRune(path, 0) {
		return "", errors.New("the URL names no file: write file:PATH or file:///ABSOLUTE/PATH")
	}
	if strings.HasPrefix(path, "~") {
		if path, err = config.ExpandPath(path); err != nil {
			return "", err
		}
	}
	return filepath.Abs(path)
}

// keepBytes is the largest buffer that a sink keeps for its next commit.
const keepBytes = 32 << 20

// lines returns the events as lines, in buf if that has the right size. It leaves room for more
// bytes.
func lines(buf []byte, events []sink.Event, more int) []byte {
	size := len(events) + more
	for i := range events {
		size += len(events[i].JSON)
	}
	buf = buf[:0]
	if cap(buf) < size || cap(buf) > keepBytes {
		buf = make([]byte, 0, size+min(size/4, 1<<20))
	}
	for i := range events {
		buf = append(append(buf, events[i].JSON...), '\n')
	}
	return buf
}
