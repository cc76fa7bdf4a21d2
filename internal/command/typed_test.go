package command

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

// TestOutcomes checks the field "logs" in docs/*.json. Every command that names its frames has it,
// unless it is logged as it is typed. The field uses the names of the arguments. The package gate
// compares it with what is logged.
func TestOutcomes(t *testing.T) {
	for _, c := range All() {
		doc := commandDocs()[c.Name]
		asTyped := strings.HasPrefix(doc.Effects, title(c)+" ")
		if (doc.Effects == "") != (len(doc.Logs) == 0) && !asTyped {
			t.Errorf(`%s: docs/%s.json has only one of "effects" and "logs"`, title(c), c.Group)
		}
		names := argNames(doc.Arguments)
		for _, part := range doc.Logs {
			for text := range strings.SplitSeq(part, " | ") {
				o, _, err := parseOutcome(text)
				if err != nil {
					t.Errorf("%s: %v", title(c), err)
				}
				for _, name := range slices.Concat(o.head, o.list, []string{o.when}) {
					special := name == "past" || name == "rare" || strings.ToUpper(name) == name // also "-" and ""
					if !special && !slices.Contains(names, name) {
						t.Errorf("%s: outcome %q: there is no argument %s", title(c), text, name)
					}
				}
			}
		}
	}
}

func argNames(args []argDoc) (names []string) {
	for i := range args {
		names = append(append(names, args[i].Name), argNames(args[i].Arguments)...)
	}
	return names
}

// TestBind checks which words of a line become the values of which argument.
func TestBind(t *testing.T) {
	for line, want := range map[string]string{
		"SET k v GET EX 5 NX":             "key=k value=v get=GET seconds=5 nx=NX",
		"SET k v":                         "key=k value=v",
		"SET k":                           "key=k value=*",
		"BLPOP a b 0.5":                   "key=a key=b timeout=0.5",
		"BLPOP a b":                       "key=a key=b timeout=*",
		"HSETEX h EX 5 FIELDS 2 f 1 g 2":  "key=h seconds=5 numfields=2 field=f value=1 field=g value=2",
		"ZUNIONSTORE d 2 a b WEIGHTS 1 2": "destination=d numkeys=2 key=a key=b weight=1 weight=2",
		"EVAL s 0 x y":                    "script=s numkeys=0 arg=x arg=y",
		"XADD k NOMKSTREAM MAXLEN ~ 9 5-* f v": "key=k nomkstream=NOMKSTREAM maxlen=MAXLEN " +
			"approximately=~ threshold=9 id=5-* field=f value=v",
		"XGROUP DESTROY k g":          "key=k group=g",
		"SORT k GET # GET w* STORE d": "key=k get-pattern=# get-pattern=w* destination=d",
		`MIGRATE h 1 "" 0 9 KEYS a b`: "host=h port=1 key= destination-db=0 timeout=9 keys=a keys=b",
		"HSET h f":                    "key=h field=f value=*",
		"DEL k":                       "key=k",
		"SET k v FOO":                 "-",
		"INCR k 5":                    "-",
		"HSET k f 1 " + strings.Repeat("f ", 900): "",
	} {
		words := strings.Fields(strings.ReplaceAll(line, `""`, "\x00"))
		for i := range words {
			words[i] = strings.Trim(words[i], "\x00")
		}
		c := Lookup([]byte(words[0]))
		if words = words[1:]; len(c.Sub) > 0 {
			c, words = c.Subcommand([]byte(words[0])), words[1:]
		}
		got := "-"
		b := binder{words: words}
		end := func(at int) bool { return at == len(words) }
		ok := b.list(commandDocs()[c.Name].Arguments, 0, end)
		if !ok {
			b = binder{words: words, partial: true}
			ok = b.list(commandDocs()[c.Name].Arguments, 0, end)
		}
		if ok {
			var pairs []string
			for _, w := range b.bound {
				pairs = append(pairs, w.name+"="+w.value)
			}
			got = strings.Join(pairs, " ")
		}
		if want != "" && got != want {
			t.Errorf("%s:\n got %s\nwant %s", line, got, want)
		}
	}
}

// TestIgnored: a line with words that the log can't confirm comes with a form that has none.
func TestIgnored(t *testing.T) {
	for line, want := range map[string]string{
		"INCRBY k 5": "", "EXPIRE * 10": "", "SET k v EX 5 GET": "", "FLUSHALL ASYNC": "", "ZADD z INCR 2 m": "",
		"HEXPIRE h 5 FIELDS 1 f": "", "LMPOP 1 l LEFT": "", "XADD s * f v": "",

		"LTRIM q 0 9":                "LTRIM q * *",
		"SPOP s 5":                   "SPOP s *",
		"INCRBY k 1*":                "INCRBY k *",
		"SET k v NX PX 9":            "SET k v PX 9",
		"HSETEX h EX 5 FIELDS 1 f v": "HSETEX h EX * FIELDS 1 f v",
		"XADD s MAXLEN 9 * f v":      "XADD s",
		"XGROUP SETID s g 0":         "XGROUP SETID s g *",
		"EVALSHA abc 1 k x":          "EVALSHA * 1 k *",
	} {
		typed, err := ParseTyped(strings.Fields(line))
		if err != nil {
			t.Fatal(err)
		}
		ignored, rest := typed.Ignored()
		if (len(ignored) > 0) != (want != "") || strings.Join(rest, " ") != cmp.Or(want, line) {
			t.Errorf("%s: ignores %q, and offers %q", line, ignored, rest)
		}
		if typed, err = ParseTyped(rest); err != nil {
			t.Fatal(err)
		}
		if ignored, _ := typed.Ignored(); len(ignored) > 0 {
			t.Errorf("%q still ignores %q", rest, ignored)
		}
	}
}
