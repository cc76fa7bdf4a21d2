package bill

import (
	"math/rand/v2"
	"strconv"
)

// sessionBytes is the length of a session. Its last item makes it up to 100 bytes longer.
const sessionBytes = 960

// The texts of which a session has one.
var (
	browsers = []string{
		"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/141.0.0.0 Safari/537.36",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Mobile/15E148",
		"Mozilla/5.0 (X11; Linux x86_64; rv:143.0) Gecko/20100101 Firefox/143.0",
	}
	locales  = []string{"en-US", "en-GB", "de-DE", "fr-FR", "ja-JP", "pt-BR"}
	colors   = []string{"black", "white", "navy", "olive", "red", "sand", "grey", "teal"}
	products = []string{"jacket", "backpack", "lamp", "kettle", "notebook", "blanket", "headphones", "boots"}
)

// appendSession appends the session of a shop's user, as JSON. No two sessions are alike: what a
// log's compression costs and saves depends on the values, and repeated ones would flatter it.
func appendSession(b []byte, user uint64, r *rand.Rand) []byte {
	start := len(b)
	text := func(before string, of []string) { b = append(append(b, before...), of[r.IntN(len(of))]...) }
	number := func(before string, n uint64, base int) { b = strconv.AppendUint(append(b, before...), n, base) }

	number(`{"user_id":`, user, 10)
	number(`,"csrf_token":"`, r.Uint64(), 16)
	number(``, r.Uint64(), 16)
	number(`","last_seen":`, 1_790_000_000_000+r.Uint64N(1e9), 10)
	text(`,"locale":"`, locales)
	text(`","user_agent":"`, browsers)
	for before := `","cart":[{"sku":"`; len(b)-start < sessionBytes; before = `},{"sku":"` {
		number(before, r.Uint64N(1<<24), 16)
		text(`","name":"`, colors)
		text(` `, products)
		number(`","quantity":`, 1+r.Uint64N(3), 10)
		number(`,"currency":"EUR","price_cents":`, 99+100*r.Uint64N(300), 10)
	}
	return append(b, `}]}`...)
}

// appendRandomIDs appends a session of JSON of which about half is random ids. It compresses badly.
func appendRandomIDs(b []byte, user uint64, r *rand.Rand) []byte {
	start := len(b)
	b = strconv.AppendUint(append(b, `{"user_id":`...), user, 10)
	b = appendUUID(append(b, `,"session_id":`...), r)
	b = appendUUID(append(b, `,"csrf_token":`...), r)
	for before := `,"viewed":[{"id":`; len(b)-start < sessionBytes; before = `},{"id":` {
		b = appendUUID(append(b, before...), r)
		b = strconv.AppendUint(append(b, `,"at":`...), 1_790_000_000_000+r.Uint64N(1e9), 10)
	}
	return append(b, `}]}`...)
}

// appendUUID appends a random id in the form of a UUID, in quotes.
func appendUUID(b []byte, r *rand.Rand) []byte {
	b = append(b, '"')
	for _, digits := range [...]int{8, 4, 4, 4, 12} {
		for bits := r.Uint64(); digits > 0; digits-- {
			b = append(b, "0123456789abcdef"[bits&15])
			bits >>= 4
		}
		b = append(b, '-')
	}
	b[len(b)-1] = '"'
	return b
}
