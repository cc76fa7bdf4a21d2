package config

import "slices"

// keepArchiveKey takes back an empty archive-key-file, which is what --archive-key-file "$UNSET"
// gives. It must not turn off the key of the configuration file, or a new archive would be written
// in the clear. all is in the order of precedence, the lowest first.
func (c *Config) keepArchiveKey(all []given) error {
	for _, g := range slices.Backward(all) {
		switch {
		case g.key == nil || g.key.Name != "archive-key-file": // another setting
		case g.text != "":
			return c.apply([]given{g})
		case c.ArchiveKeyEmptied == "":
			c.ArchiveKeyEmptied = g.where
		}
	}
	return nil
}
