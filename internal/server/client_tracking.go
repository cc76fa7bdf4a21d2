package server

import (
	"strings"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/tracking"
)

// Client-side caching: CLIENT TRACKING and its relatives. The table is in package tracking.

const (
	msgOneRedirect = "ERR A client can only redirect to a single other client"
	msgNoRedirect  = "ERR The client ID you want redirect to does not exist"
	msgCaching     = "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or " +
		"OPTOUT mode enabled"
	msgCachingYes = "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
	msgCachingNo  = "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."
)

func registerTracking(r registry) {
	r["client|tracking"] = clientTracking
	r["client|caching"] = clientCaching
	r["client|getredir"] = clientGetRedir
	r["client|trackinginfo"] = clientTrackingInfo
}

var trackingGrammar = option.New("REDIRECT id", "PREFIX prefix", "BCAST", "OPTIN", "OPTOUT", "NOLOOP")

// parseTracking parses what follows CLIENT TRACKING ON or OFF.
func (s *session) parseTracking(args [][]byte) (o tracking.Options, prefixes []string, bad string) {
	r := trackingGrammar.Read(args)
	for bad == "" && r.Next() {
		switch r.Word {
		case "REDIRECT":
			bad = s.parseRedirect(&o, r.Values[0])
		case "PREFIX":
			prefixes = append(prefixes, string(r.Values[0]))
		}
	}
	if bad == "" && len(r.Rest) > 0 {
		bad = msgSyntax
	}
	o.Bcast, o.NoLoop = r.Has("BCAST"), r.Has("NOLOOP")
	o.OptIn, o.OptOut = r.Has("OPTIN"), r.Has("OPTOUT")
	return o, prefixes, bad
}

func (s *session) parseRedirect(o *tracking.Options, arg []byte) (bad string) {
	id, ok := command.ParseInt(arg)
	switch {
	case o.Redirect != 0:
		return msgOneRedirect
	case !ok:
		return msgNotInteger
	case s.srv.clients.find(uint64(id)) == nil:
		return msgNoRedirect
	}
	o.Redirect = uint64(id)
	return ""
}

// clientTracking is CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX p ...] [BCAST] [OPTIN] [OPTOUT]
// [NOLOOP].
func clientTracking(s *session, args [][]byte) {
	o, prefixes, bad := s.parseTracking(args[3:])
	switch {
	case bad != "":
	case isName(args[2], "on"):
		bad = s.startTracking(o, prefixes)
	case isName(args[2], "off"):
		s.stopTracking()
	default:
		bad = msgSyntax
	}
	if bad != "" {
		s.w.Error(bad)
		return
	}
	s.w.OK()
}

// startTracking switches tracking on or changes its options, or returns the error to reply.
func (s *session) startTracking(o tracking.Options, prefixes []string) (bad string) {
	if bad := s.srv.tracking.Enable(&s.track, o, prefixes); bad != "" {
		return bad
	}
	s.gate |= gateTracking
	s.srv.applyWanted()
	return ""
}

// stopTracking switches tracking off.
func (s *session) stopTracking() {
	if s.track.On() {
		s.srv.tracking.Disable(&s.track)
		s.gate &^= gateTracking
		s.srv.applyWanted()
	}
}

// clientCaching is CLIENT CACHING YES|NO.
func clientCaching(s *session, args [][]byte) {
	st := s.srv.tracking.State(&s.track)
	yes, no := isName(args[2], "yes"), isName(args[2], "no")
	switch {
	case !st.On:
		s.w.Error(msgCaching)
	case !yes && !no:
		s.w.Error(msgSyntax)
	case yes && !st.OptIn:
		s.w.Error(msgCachingYes)
	case no && !st.OptOut:
		s.w.Error(msgCachingNo)
	default:
		s.track.SetCaching(true)
		s.w.OK()
	}
}

func clientGetRedir(s *session, _ [][]byte) {
	st := s.srv.tracking.State(&s.track)
	s.w.Int(st.Target())
}

// clientTrackingInfo is CLIENT TRACKINGINFO. The flags are in Redis's order.
func clientTrackingInfo(s *session, _ [][]byte) {
	st, caching := s.srv.tracking.State(&s.track), s.track.Caching()

	// CLIENT CACHING is stored as one bit, whose meaning depends on the mode.
	var flags []string
	for _, f := range []struct {
		on   bool
		name string
	}{
		{st.On, "on"},
		{!st.On, "off"},
		{st.Bcast, "bcast"},
		{st.OptIn, "optin"},
		{st.OptIn && caching, "caching-yes"},
		{st.OptOut, "optout"},
		{st.OptOut && caching, "caching-no"},
		{st.NoLoop, "noloop"},
		{st.Broken, "broken_redirect"},
	} {
		if f.on {
			flags = append(flags, f.name)
		}
	}

	w, prefixes := s.w, s.track.Prefixes()
	w.Map(3)
	w.BulkString("flags")
	w.Set(len(flags))
	for _, f := range flags {
		w.BulkString(f)
	}
	w.BulkString("redirect")
	w.Int(st.Target())
	w.BulkString("prefixes")
	w.Array(len(prefixes))
	for _, p := range prefixes {
		w.BulkString(p)
	}
}

// noteRead records the keys of a command that s is about to run, if the client may cache them.
// Channels are not keys. The commands that a script calls are recorded one by one.
func (s *session) noteRead(cmd *command.Command, args [][]byte) {
	if s.track.MayCache() && cmd.Flags&(command.ReadOnly|command.PubSub) == command.ReadOnly && cmd.Group != "scripting" {
		s.srv.tracking.Read(&s.track, args, command.KeyPositions(cmd, args, nil))
	}
}

// watcher returns a function to be called before each command of a transaction or script, or nil if
// there is no need. The function records keys that the client may cache, and shows the command to
// the clients of MONITOR.
func (s *session) watcher() func(*command.Command, [][]byte, bool) {
	if !s.track.TracksReads() && !s.multi.tracks && s.srv.gate.Load()&gateMonitor == 0 {
		return nil
	}
	return func(cmd *command.Command, args [][]byte, script bool) {
		if s.srv.monitored(cmd) {
			from := "lua"
			if !script {
				from = s.monitorAddr()
			}
			s.srv.monitors.Show(cmd, args, s.databaseAfter(cmd, args), from)
		}
		s.noteRead(cmd, args)
	}
}

// commandOver ends the effect of CLIENT CACHING, which lasts for one command other than CLIENT, or
// for one transaction. cmd is the command that has ended, nil if it is unknown.
func (s *session) commandOver(cmd *command.Command) {
	if !s.multi.on && (cmd == nil || !strings.HasPrefix(cmd.Name, "client|")) {
		s.track.SetCaching(false)
	}
}
