package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
)

// candidateLimit is how long a server of a list may take to say its role.
const candidateLimit = 5 * time.Second

// errNoServer says that no server of a list can be used. It is not a usage error.
var errNoServer = errors.New("none of the servers can be used")

// addressParser reads the address of one server.
type addressParser func(text string) (client.Endpoint, error)

// choose returns the server in the value of a flag, and its address as it was written. Of several
// servers it returns the primary, or else the first that answers, and says which one that is.
func (t *tool) choose(flag, value string, parse addressParser) (text string, e client.Endpoint, err error) {
	list := login.Split(value)
	servers, err := t.endpoints(flag, list, parse)
	switch {
	case err != nil:
		return "", e, err
	case len(servers) == 1:
		return list[0], servers[0], nil
	case flag == "replica":
		return "", e, errors.New("--replica takes one server: run the command once for each replica")
	case slices.ContainsFunc(servers, func(s client.Endpoint) bool { return (s.Dial == nil) != (servers[0].Dial == nil) }):
		// In rediss://a,b the user expects TLS for b too.
		return "", e, fmt.Errorf("--%s: only some of the servers have TLS: write rediss:// before each one", flag)
	}

	i, err := findPrimary(servers)
	if err != nil {
		return "", e, err
	}
	fmt.Fprintf(t.stderr, "%s: using %s\n", t.name, servers[i].Addr)
	return list[i], servers[i], nil
}

// findPrimary returns the index of the first primary, or else of the first server that answers.
func findPrimary(servers []client.Endpoint) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), candidateLimit)
	defer cancel()

	// All are asked at once, so that the times of silent servers do not add up.
	type answer struct {
		primary bool
		err     error
	}
	answers := make([]chan answer, len(servers))
	for i, server := range servers {
		answers[i] = make(chan answer, 1)
		go func() {
			primary, err := isPrimary(ctx, server)
			answers[i] <- answer{primary, err}
		}()
	}

	first := -1
	var failures []string
	for i := range servers {
		switch a := <-answers[i]; {
		case a.err != nil:
			failures = append(failures, a.err.Error())
		case a.primary:
			return i, nil
		case first < 0:
			first = i
		}
	}
	if first < 0 {
		return 0, fmt.Errorf("%w: %s", errNoServer, harmless(strings.Join(failures, "; ")))
	}
	return first, nil
}

// isPrimary asks a server for its role with HELLO, which needs no permission. An error reply counts
// as an answer: the tool's own command reports it.
func isPrimary(ctx context.Context, server client.Endpoint) (bool, error) {
	c, err := server.Connect(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close()
	reply, err := c.Do(candidateLimit, "HELLO", "2")
	if _, answered := errors.AsType[client.Error](err); err != nil && !answered {
		return false, fmt.Errorf("%s: %w", server.Addr, err)
	}
	fields, _ := reply.([]any)
	role := slices.Index(fields, any("role")) + 1
	return role < len(fields) && fields[role] == "master", nil
}
