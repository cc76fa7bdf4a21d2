package clustercopy

import (
	"context"
	"fmt"
	"maps"

	"github.com/kevydb/kevy/internal/client/slotclient"
	"github.com/kevydb/kevy/internal/command/rdb"
)

// libraries has the code of function libraries by their names.
type libraries map[string]string

// libraryError says that two primaries of the source have different libraries of one name. That is
// usual for a moment, while a new version is loaded into one primary after the other.
type libraryError struct{ name, addr string }

// Error implements error.
func (e *libraryError) Error() string {
	return fmt.Sprintf("%s and another primary have different code for the function library %.60q: load one "+
		"version into all primaries", e.addr, e.name)
}

// librariesOf returns the libraries of a primary.
func librariesOf(ctx context.Context, c *slotclient.Client, addr string) (libraries, error) {
	found := libraries{}
	if c.Layout().Before7 {
		return found, nil
	}
	v, err := c.On(ctx, addr, 0, "FUNCTION", "LIST", "WITHCODE")
	list, _ := v.([]any)
	for _, library := range list {
		fields := map[string]string{}
		for pairs, _ := library.([]any); len(pairs) >= 2; pairs = pairs[2:] {
			name, _ := pairs[0].(string)
			fields[name], _ = pairs[1].(string)
		}
		found[fields["library_name"]] = fields["library_code"]
	}
	return found, err
}

// sourceLibraries returns the libraries that any primary of the source has. The target's slots are
// divided differently, so each of its primaries needs all of them.
func (s *sides) sourceLibraries(ctx context.Context) (libraries, error) {
	all := libraries{}
	for _, p := range s.source.Layout().Primaries {
		own, err := librariesOf(ctx, s.source, p.Addr)
		if err != nil {
			return nil, err
		}
		for name, code := range own {
			if other, ok := all[name]; ok && other != code {
				return nil, &libraryError{name, p.Addr}
			}
			all[name] = code
		}
	}
	return all, nil
}

// eachOtherLibraries calls each for every primary of the target whose libraries are not those of
// the source. It returns the number of the source's libraries.
func (s *sides) eachOtherLibraries(ctx context.Context, each func(addr string, want libraries) error) (int, error) {
	want, err := s.sourceLibraries(ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range s.target.Layout().Primaries {
		has, err := librariesOf(ctx, s.target, p.Addr)
		if err == nil && !maps.Equal(has, want) {
			err = each(p.Addr, want)
		}
		if err != nil {
			return 0, err
		}
	}
	return len(want), nil
}

// copyFunctions gives each primary of the target the libraries of the source, and returns their
// number.
func (s *sides) copyFunctions(ctx context.Context) (int, error) {
	return s.eachOtherLibraries(ctx, func(addr string, want libraries) error {
		var codes [][]byte
		for _, code := range want {
			codes = append(codes, []byte(code))
		}
		_, err := s.target.On(ctx, addr, 0, "FUNCTION", "RESTORE", string(rdb.AppendFunctions(nil, codes, true)), "FLUSH")
		return err
	})
}
