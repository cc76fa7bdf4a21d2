package watch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay"
)

// checkOldValues returns an error if a relay with --with-old would get no old value. It returns
// warnings if the relay would get only some, or if its user may not ask.
func checkOldValues(ctx context.Context, cfg *relay.Config) (warnings []string, err error) {
	if !cfg.WithOld {
		return nil, nil
	}
	c, err := cfg.Dial(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()

	// INFO is asked first: a relay's user should not have CONFIG GET, which shows passwords.
	const limit = 30 * time.Second
	info, _ := c.Do(limit, "INFO", "feed") // after an error of the connection, CONFIG GET fails too
	switch text := fmt.Sprint(info); {
	case strings.Contains(text, "feed_old_values:off"):
		return nil, errNoOldValues
	case strings.Contains(text, "feed_old_values:waiting"):
		return nil, errors.New("--with-old: the server records no old values yet: see data_format_reason in its INFO")
	}

	reply, err := c.Do(limit, "CONFIG", "GET", "feed-old-values")
	if _, refused := errors.AsType[client.Error](err); refused {
		return []string{"--with-old: this user may not read feed-old-values: check that it has the relay's prefixes"}, nil
	}
	if err != nil {
		return nil, err
	}
	pair, _ := reply.([]any)
	if len(pair) != 2 || pair[1] == "none" {
		return nil, errNoOldValues
	}
	recorded, _ := words.Split(fmt.Sprint(pair[1])) // the server has quoted the words
	return compareRecorded(recorded, cfg.Prefixes)
}

var errNoOldValues = errors.New("--with-old: the server records no old values: set feed-old-values there")

// compareRecorded compares the prefixes that have old values with those of the relay.
func compareRecorded(recorded, wanted []string) (warnings []string, err error) {
	if len(wanted) == 0 {
		wanted = []string{""}
	}
	getsSome := false
	for _, prefix := range wanted {
		whole := slices.ContainsFunc(recorded, func(r string) bool { return strings.HasPrefix(prefix, r) })
		part := slices.ContainsFunc(recorded, func(r string) bool { return strings.HasPrefix(r, prefix) })
		getsSome = getsSome || whole || part
		if !whole {
			warnings = append(warnings, fmt.Sprintf("--with-old: feed-old-values %q does not cover all keys with the "+
				"prefix %q", recorded, prefix))
		}
	}
	if !getsSome {
		return nil, fmt.Errorf("--with-old: the server's feed-old-values %q covers none of the relay's keys", recorded)
	}
	return warnings, nil
}
