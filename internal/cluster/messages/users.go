package messages

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// Each node has its own ACL users, as in Redis Cluster. A user that was changed or deleted on the
// primary alone would be back after a failover. So the nodes compare their users, and warn.

// namedUsers is how many users a warning names.
const namedUsers = 5

// userSums has a checksum of each user's rules, by the quoted name. A name need not be UTF-8.
type userSums map[string]string

func sumsOf(rules map[string]string) userSums {
	sums := userSums{}
	for name, text := range rules {
		sums[strconv.QuoteToASCII(name)] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(text)))
	}
	return sums
}

func (s userSums) message() Message {
	body, _ := json.Marshal(s) // a map of strings has no error
	return Message{Kind: users, Body: body}
}

// differing returns the names of the users that are not the same in both, for a message.
func (s userSums) differing(other userSums) string {
	// Both sides are searched, because a user may be missing on either. So a name can be found twice.
	var names []string
	for _, side := range []userSums{s, other} {
		for name := range side {
			if s[name] != other[name] {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > namedUsers {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namedUsers], ", "), len(names)-namedUsers)
	}
	return strings.Join(names, ", ")
}

// noteUsers records the users of another node.
func (x *Exchange) noteUsers(node string, body []byte) {
	var sums userSums
	if json.Unmarshal(body, &sums) != nil {
		return
	}
	x.mu.Lock()
	x.users[node] = sums
	x.mu.Unlock()
	if names := sums.differing(sumsOf(x.o.Users())); names != "" {
		x.o.Logger.Warn("replica group: another node has other ACL users", "node", node, "users", names)
	}
}

// Problems returns a problem for each node whose ACL users differ from those of this node. A node
// that is down counts with the users that it had last: it may have been the primary.
func (x *Exchange) Problems() (problems []health.Problem) {
	status, own := x.o.Node.Status(), sumsOf(x.o.Users())
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, p := range others(&status) {
		if sums, known := x.users[p.ID]; known {
			if names := own.differing(sums); names != "" {
				problems = append(problems, health.Problemf(health.UsersDiffer, "ACL users differ between this node and %s: %s. "+
					"A failover changes who can log in, so make the same ACL changes on every node.", p.Addr(), names).At(p.Addr()))
			}
		}
	}
	return problems
}
