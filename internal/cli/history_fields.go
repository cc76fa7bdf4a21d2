package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
)

// effectTexts returns a text for each change of a key, newest first. The saves of a whole object
// all begin alike, so those show only what differs from the older changes. before is a SET or
// HSET that gives the key as it was before all of them, or nil.
func effectTexts(changes []past.LogEntry, before []string) []string {
	texts, known := make([]string, len(changes)), knownTexts{fields: map[string]string{}}
	if before != nil {
		known.apply(before)
	}
	for i, c := range slices.Backward(changes) {
		texts[i] = cmp.Or(known.apply(c.Effect), wordsText(c.Effect))
	}
	return texts
}

// keyBefore returns an effect that gives a string, or the fields that the changes write, as they
// were before the oldest change. The good value is often older than the log, as beside a Redis. It
// has nothing if the server can't tell.
func keyBefore(c *client.Conn, key string, changes []past.LogEntry) []string {
	const mostFields = 1000
	var read []string
	for _, change := range slices.Backward(changes) {
		switch e := change.Effect; {
		case read == nil && (e[0] == "SET" || e[0] == "MSET"):
			read = []string{"GET", key}
		case e[0] == "HSET" && (read == nil || read[0] == "HMGET"):
			if read == nil {
				read = []string{"HMGET", key}
			}
			for i := 2; i < len(e) && len(read) < mostFields; i += 2 {
				if !slices.Contains(read[2:], e[i]) {
					read = append(read, e[i])
				}
			}
		}
	}
	if read == nil {
		return nil
	}

	at := history.FormatMS(changes[len(changes)-1].TimeMS - 1)
	reply, _ := c.DoLong(client.LongSilence, append([]string{"PAST.AT", at}, read...)...)
	if value, isText := reply.(string); isText {
		return []string{"SET", key, value}
	}
	values, _ := reply.([]any)
	effect := []string{"HSET", key}
	for i, value := range values {
		if text, exists := value.(string); exists {
			effect = append(effect, read[2+i], text)
		}
	}
	return effect
}

// wordsText returns the first words of an effect.
func wordsText(words []string) string {
	return firstOf(len(words), " ", func(i int) string { return plainText(words[i]) })
}

// firstOf joins as many of n texts as suit one line.
func firstOf(n int, separator string, text func(i int) string) string {
	const most = 12
	var texts []string
	for i := range min(n, most) {
		texts = append(texts, text(i))
	}
	if n > most {
		texts = append(texts, "...")
	}
	return strings.Join(texts, separator)
}

// knownTexts is what the changes so far tell about a string or a hash.
type knownTexts struct {
	value  string
	fields map[string]string
	json   jsonfield.Parser
}

// apply notes the next effect. It returns the effect as a list of the fields that it has changed,
// or "" if the effect itself says as much.
func (k *knownTexts) apply(effect []string) string {
	var changed, options []string
	var isSave bool
	switch verb := effect[0]; {
	case verb == "SET" || (verb == "MSET" && len(effect) == 3):
		changed, isSave = k.setValue(effect[2])
		k.value, options = effect[2], effect[3:]
	case verb == "HSET":
		changed, isSave = k.setFields(effect[2:])
	case verb == "HDEL":
		for _, name := range effect[2:] {
			delete(k.fields, name)
		}
	case !slices.Contains([]string{"PEXPIREAT", "PERSIST", "HPEXPIREAT", "HPERSIST"}, verb):
		k.value = ""
		clear(k.fields)
	}
	if !isSave {
		return ""
	}
	list := cmp.Or(firstOf(len(changed), ", ", func(i int) string { return changed[i] }), "(no field has changed)")
	return strings.TrimSpace(wordsText(effect[:2]) + " " + list + " " + wordsText(options))
}

// setValue compares a string with the one before. isSave says that this tells more than its
// beginning, which is all that a line shows of a long text such as a PHP session.
func (k *knownTexts) setValue(text string) (changed []string, isSave bool) {
	if changed, isSave = k.members("", k.value, text); isSave || k.value == "" || len(text) <= longestText {
		return changed, isSave
	}
	if text != k.value {
		changed = []string{changeText(k.value, text, plainText)}
	}
	return changed, true
}

// setFields notes the names and values of an HSET. isSave says that it writes something again.
func (k *knownTexts) setFields(pairs []string) (changed []string, isSave bool) {
	for i := 0; i+1 < len(pairs); i += 2 {
		name, text := plainText(pairs[i]), pairs[i+1]
		old, known := k.fields[pairs[i]]
		k.fields[pairs[i]] = text
		switch members, isObject := k.members(name+" ", old, text); {
		case isObject || (known && old == text):
			changed, isSave = append(changed, members...), true
		case known:
			changed = append(changed, name+": "+changeText(old, text, plainText))
		default:
			changed = append(changed, name+": "+plainText(text))
		}
	}
	return changed, isSave
}

// members lists the members in which two texts differ, if both are JSON objects.
func (k *knownTexts) members(prefix, old, text string) (changed []string, isObject bool) {
	k.json.Reset()
	before, after := k.json.Object(old), k.json.Object(text)
	if before == nil || after == nil {
		return nil, false
	}
	jsonfield.Diff(before, after, func(path jsonfield.Path, from, to *jsonfield.Value) {
		changed = append(changed, prefix+memberText(path.String())+": "+changeText(from.Text(), to.Text(), memberText))
	})
	return changed, true
}

// changeText returns "from -> to". It leaves out a long common beginning, which would fill the
// line.
func changeText(from, to string, show func(string) string) string {
	const lead = 20
	if skip := len(history.CommonPrefix([]byte(from), []byte(to))) - lead; skip > lead {
		return "..." + show(from[skip:]) + " -> ..." + show(to[skip:])
	}
	return show(from) + " -> " + show(to)
}

// longestText is the number of bytes that a line shows of a text.
const longestText = 60

// memberText is plainText for a piece of JSON, which has its own quotes. "" is a missing member.
func memberText(text string) string {
	if len(text) > longestText {
		text = text[:longestText] + "..."
	}
	return cmp.Or(printable(strings.ToValidUTF8(text, "")), "(none)")
}
