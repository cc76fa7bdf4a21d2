package config

import (
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/client/login"
)

// readPasswordFile sets RequirePass from requirepass-file, if that is given.
func (c *Config) readPasswordFile() (err error) {
	switch {
	case c.RequirePassFile == "":
		return nil
	case c.RequirePass != "":
		return errors.New("requirepass and requirepass-file are both given: keep one")
	}
	if c.RequirePass, err = login.ReadPassword(c.RequirePassFile); err != nil {
		return fmt.Errorf("requirepass-file: %w", err)
	}
	return nil
}

// withoutFilePassword returns the settings that CONFIG REWRITE stores. A password that has a file
// of its own is not among them.
func (c *Config) withoutFilePassword() (*Config, error) {
	if c.RequirePassFile == "" {
		return c, nil
	}
	if stored, err := login.ReadPassword(c.RequirePassFile); err != nil || stored != c.RequirePass {
		return nil, fmt.Errorf("requirepass-file %s does not have the present password: write it there first",
			c.RequirePassFile)
	}
	c = c.Clone()
	c.RequirePass = ""
	return c, nil
}
