package config

import (
	"bytes"
	"slices"
	"strings"
)

// MayShow reports whether a log may show an argument of CONFIG SET. pairs are the names and values.
// The value of an unknown setting may be a password, as for Valkey's primaryauth. An unknown name
// after a value may be the rest of a password with a space. A URL may have a login.
func MayShow(pairs [][]byte, i int) bool {
	k, known := Lookup(string(pairs[i-i%2]))
	if i%2 == 0 {
		return known || i == 0
	}
	return known && !k.Secret && !bytes.ContainsAny(pairs[i], "@?")
}

// HideSecrets empties the secrets that clients can't set. These belong to other systems, such as
// etcd. Redis shows its own passwords, and tools rely on that.
func (c *Config) HideSecrets() {
	for _, k := range Keys() {
		if k.Secret && !k.Live() && k.field != nil {
			if text, ok := k.field(c).(*string); ok {
				*text = ""
			}
		}
	}
}

// addsSecret reports whether the new text of a file has a secret that the old one lacks.
func (c *Config) addsSecret(old, text string) bool {
	return slices.ContainsFunc(Keys(), func(k *Key) bool {
		if !k.Secret || c.text(k) == "" || text == old {
			return false
		}
		// A short password such as "port" may stand in the old text by chance.
		had := strings.Count(old, c.text(k))
		return had == 0 || had < strings.Count(text, c.text(k))
	})
}

// secret marks a row as Secret.
func secret(k Key) Key {
	k.Secret = true
	return k
}
