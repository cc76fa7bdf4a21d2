package server

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

var (
	twinsSeed  = flag.Uint64("twins.seed", 1, "the first seed of TestTwinsLookAlike")
	twinsUsers = flag.Uint64("twins.users", 6, "how many users TestTwinsLookAlike tries")
)

// ownForms has the arguments of kevy's own commands. After the semicolon come options, of which a
// request has any number.
var ownForms = map[string]string{
	"prefix.stats": "$prefix", "prefix.digest": "$prefix; CURSORS", "snapshot.prune": "; DRYRUN, KEEP 1",
	"feed.shards": "", "feed.tail": "0", "feed.info": "",
	"feed.read":     "0 $generation 0 PREFIX $prefix; PREFIX $prefix, ALLDBS, WITHMETA, LINEAGE, SLOTS 0-16383, PREFIX",
	"feed.follow":   "@0 PREFIX $prefix; PREFIX $prefix, ALLDBS, WITHMETA, WITHOLD, KEYSONLY, COUNT PREFIX",
	"feed.scan":     "0 $start PREFIX $prefix; PREFIX $prefix, ALLDBS, COUNT 1",
	"past.at":       "$point $read",
	"past.log":      "$key; TEXT, COUNT 50",
	"past.diff":     "$point $point PREFIX $prefix; PREFIX $prefix, PARTS 5, COUNT 1",
	"past.activity": "; SINCE $point, UNTIL $point, PREFIX $prefix",
	"past.info":     "-1h now; WRITERS, EXACT",
	"past.point":    "$point", "past.help": "", "past.progress": "; ACTIVITY, LINK",
	"past.restore": "$point $keys; MISSING, ALLDBS, DRYRUN, PREFIX $prefix, $key",
	"past.undo":    "$changes $keys; DB 0, DB 1, DRYRUN, WHOLE, $keys, CLIENT $client, ONCONFLICT MERGE, UNTIL $point",
	"past.forget":  "BEFORE $point; DRYRUN",
	"repl.hello":   "1 1 id 7000 host", "repl.snapshot": "", "repl.fetch": "1 0 100", "repl.pull": "0 0 $generation 0",
	"repl.check": "$generation 3", "repl.freeze": "$prefix", "repl.ack": "id 0 0 0 0 0",
	"repl.takeover":  "id FORCE $generation 0",
	"cluster.status": "", "cluster.ready": "", "cluster.map": "", "cluster.drain": "g yes", "cluster.assign": "",
	"cluster.forget": "n", "cluster.recover": "",
}

// twinWords has the choices for each placeholder. An underscore is a space within a word.
var twinWords = map[string]string{
	"$prefix": "app:, app:, app:, app:h, other:, other:gone, pin, a, app:*, ''",
	"$key":    "app:a, app:h, app:pin, other:a, other:gone:tiger",
	"$keys":   "PREFIX $prefix, PREFIX app:, KEY $key",
	"$start":  "'', '', other:, PREFIX, 1:",
	"$client": "nobody, tiger, t*, shop",
	"$point": "latest, empty, before:DEL_app:gone, before:DEL_app:gone, before:DEL, before:SET, before:MSET, " +
		"before:SET_app:pin_t*, before:SET_app:pin, before:SET_other:a_t*, before:DEL_other:gone:t*, before:RENAME",
	"$changes": "SINCE $point, SINCE empty, COMMAND DEL, COMMAND MSET, COMMAND SET_app:pin_t*, COMMAND SET_app:pin",
	"$read": "SCAN 0 COUNT 999, SCAN 0 MATCH other:* COUNT 999, KEYS *, KEYS other:gone:tiger, GET $key, EXISTS $key, " +
		"PREFIX.DIGEST $prefix, SORT_RO app:l BY other:* ALPHA",
}

// spell replaces the placeholders of a form.
func spell(r *rand.Rand, form string) (words []string) {
	oddly := []func(string) string{strings.ToLower, strings.NewReplacer("I", "ı", "S", "ſ", "K", "\u212a").Replace}
	for word := range strings.FieldsSeq(form) {
		switch choices := strings.Split(twinWords[word], ","); {
		case len(choices) > 1:
			words = append(words, spell(r, choices[r.IntN(len(choices))])...)
		case word != strings.ToUpper(word), word == "''":
			words = append(words, strings.NewReplacer("_", " ", "'", "").Replace(word))
		case r.IntN(4) == 0:
			words = append(words, oddly[r.IntN(len(oddly))](word))
		default:
			words = append(words, word)
		}
	}
	return words
}

// twin is a store whose hidden values, deleted keys and authors have one secret word.
type twin struct {
	secret, generation string
	admin, user        *client
	browser            *browser
}

func newTwin(t *testing.T, secret, rules string, hidesDB bool) *twin {
	s := start(t, testOptions{history: true, databases: 2, set: map[string]string{"shards": "1"}})
	w := &twin{secret: secret, admin: s.client(), user: s.loggedIn(rules), browser: s.browser(here, "localhost")}
	w.browser.post("/login", `{"user":"u","password":"pw"}`, http.StatusNoContent, "")
	w.generation = fmt.Sprint(s.eng.Dir().Log(0).Tail().Generation)

	pin := "open"
	if hidesDB {
		pin = secret
	}
	for line := range strings.SplitSeq(strings.NewReplacer("?", secret, "#", pin).Replace(`
		CONFIG SET feed-old-values other:; CLIENT SETNAME shop; SET app:gone x; HSET app:h f v; RPUSH app:l a b;
		MSET app:a x other:a ? other:gone:? ? other:moved:? x; SAVE;
		MULTI; SELECT 1; SET app:pin #; SELECT 0; SET app:pin x; SET other:a ??; EXEC;
		DEL app:gone other:gone:?; RENAME other:moved:? app:moved;
		CLIENT SETNAME #; SELECT 1; SET app:pin ##; SET app:gone:# x; DEL app:gone:#; SELECT 0;
		CLIENT SETNAME ?; SET other:a ???; SET other:? x; DEL other:?; CLIENT SETNAME admin; SAVE`), ";") {
		if reply := w.admin.do(line); strings.HasPrefix(reply, "-") {
			t.Fatalf("%s: %s", line, reply)
		}
	}
	return w
}

// hidden returns the present and the past of keys that the user must not change.
func (w *twin) hidden(hidesDB bool) string {
	text := w.admin.do("PREFIX.DIGEST other:") + w.admin.do("PAST.LOG other:a")
	if hidesDB {
		text += w.admin.do("SELECT 1") + w.admin.do("PAST.LOG app:pin") + w.admin.do("SELECT 0")
	}
	return text
}

// send sends a request by one of the routes, and returns all that the user gets.
func (w *twin) send(route int, args []string) string {
	args = slices.Clone(args)
	if i := slices.Index(args, "$generation"); i >= 0 {
		args[i] = w.generation
	}
	try := func(args ...string) string { return show(w.user.For(w.user.t).Try(args...)) }
	switch route {
	case 0:
		return try("MULTI") + try(args...) + try("EXEC")
	case 1:
		return try(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, args...)...)
	case 2:
		body, _ := json.Marshal(map[string][][]string{"commands": {args}})
		r, reply := httptest.NewRequest(http.MethodPost, "/run", strings.NewReader(string(body))), httptest.NewRecorder()
		r.Header.Set("Kevy-Console", "1")
		r.AddCookie(w.browser.cookie)
		w.browser.h.ServeHTTP(reply, r)
		return reply.Body.String()
	}
	return try(args...)
}

// figures matches positions, ids, times, counts and sizes. No secret has a digit.
var figures = regexp.MustCompile(`[\w.-]*\d[\w.-]*|\b[a-f]{6,}\b`)

// gist returns the words of a reply. Their order and number follow from hash seeds and times.
func gist(request []string, reply string) []string {
	if !slices.ContainsFunc(request, func(w string) bool { return strings.EqualFold(w, "prefix.digest") }) {
		reply = figures.ReplaceAllString(reply, "")
	} else {
		reply = regexp.MustCompile(`[: ]\d{1,3}\b|:\d+|\.\d+|\d+[-:]\d+`).ReplaceAllString(reply, " ") // but not the digest
	}
	words := strings.FieldsFunc(reply, func(r rune) bool { return strings.ContainsRune(` []{}*,"`, r) })
	slices.Sort(words)
	return slices.Compact(words)
}

// TestTwinsLookAlike sends all of kevy's own commands to two stores that differ only in what the
// user may not read. The user must neither see a difference nor change any of it.
func TestTwinsLookAlike(t *testing.T) {
	tier.Long(t)
	var names []string
	for _, c := range command.All() {
		if form, known := ownForms[c.Name]; known {
			names = append(names, slices.Repeat([]string{c.Name}, 1+3*strings.Count(form, "$"))...)
		} else if strings.Contains(c.Name, ".") {
			t.Fatalf("ownForms lacks %s", c.Name)
		}
	}
	for seed := *twinsSeed; seed < *twinsSeed+*twinsUsers; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareTwins(t, seed, names) })
	}
}

func compareTwins(t *testing.T, seed uint64, names []string) {
	r, hidesDB := rand.New(rand.NewPCG(seed, 0)), seed%2 == 1
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	rules := pick("~app:*", "~app:*", "%R~app:*", "~app:* ~b?", "~app:a %R~a*", "~app:* (~* +ping)") + " +@all -psync " +
		pick("", "-flushall", "-scan", "-@dangerous", "-get")
	if hidesDB {
		rules += " -select"
	}
	a, b := newTwin(t, "tiger", rules, hidesDB), newTwin(t, "zebra", rules, hidesDB)
	hidden, answered := a.hidden(hidesDB), 0

	for range 250 {
		name := pick(names...)
		form, options, _ := strings.Cut(ownForms[name], ";")
		for range r.IntN(4) {
			form += " " + pick(strings.Split(options, ",")...)
		}
		request, route := append([]string{name}, spell(r, form)...), r.IntN(10)
		fromA, fromB := a.send(route, request), b.send(route, request)
		if !strings.Contains(fromA, "NOPERM") && !strings.Contains(fromA, "ERR") {
			answered++
		}

		// Requests guess only the secret of the first twin. Which rows are unusual depends on the pauses
		// between the writes.
		byTime := name == "past.activity" && !strings.Contains(fromA+fromB, history.NoMatch)
		if strings.Contains(fromB, b.secret) || (!byTime && !slices.Equal(gist(request, fromA), gist(request, fromB))) {
			t.Errorf("%s, route %d: %q tells the twins apart:\n%s\n%s", rules, route, request, fromA, fromB)
		}
		if command.Lookup([]byte(name)).Flags&command.ReadOnly == 0 && a.hidden(hidesDB) != hidden {
			t.Fatalf("%s, route %d: %q has changed other users' keys or their past", rules, route, request)
		}
	}
	if answered < 20 {
		t.Errorf("%s: only %d requests were answered", rules, answered)
	}
}
