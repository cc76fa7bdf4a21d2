package cli

import (
	"errors"
	"strconv"
)

// dbFlag is the value of --db: the number of a database, or nil for all databases.
type dbFlag struct{ n *int }

// String implements pflag.Value.
func (f *dbFlag) String() string {
	if f.n == nil {
		return ""
	}
	return strconv.Itoa(*f.n)
}

// Set implements pflag.Value.
func (f *dbFlag) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return errors.New("want the number of a database, from 0 to 65535")
	}
	f.n = new(int(n))
	return nil
}

// Type implements pflag.Value.
func (f *dbFlag) Type() string { return "int" }
