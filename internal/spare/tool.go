package spare

import (
	"io/fs"
	"path"

	"github.com/kevydb/kevy/internal/base/cgroup"
)

// ForTool is NewSystem for a tool that may run in the container of a server. memory.stat usually
// shows what that server uses. A named limit has no such file, and neither have some sandboxes. So
// the other processes of this program in this control group count as the tool's own memory.
func ForTool(root fs.FS, named int64) *System {
	s := NewSystem(root, func() int64 { return named })
	self, _ := fs.ReadLink(root, "proc/self")
	program, err := fs.ReadLink(root, "proc/self/exe")
	if err != nil {
		return s
	}
	group := cgroup.File(root, "proc/self", "cgroup")
	links, _ := fs.Glob(root, "proc/[0-9]*/exe") // the pattern is valid
	for _, link := range links {
		dir := path.Dir(link)
		runs, _ := fs.ReadLink(root, link)
		if runs == program && path.Base(dir) != self && cgroup.File(root, dir, "cgroup") == group {
			s.others = append(s.others, dir)
		}
	}
	return s
}

// toolBytes is the memory that the manual adds for a tool beside a server.
const toolBytes = 64 << 20

// ReadForPasses is Read for a tool that takes passes. A server may live in swap, or above
// memory.high, so that nothing is spare. Passes of a few megabytes would then take days, so the
// tool gets toolBytes, unless the kernel would end a process for that.
func (s *System) ReadForPasses() Reading {
	r := s.Read()
	if least := toolBytes - s.anonymousOf("proc/self"); r.Spare < least {
		r.Spare = max(r.Spare, min(least, s.Shared().Spare))
	}
	return r
}

// Exhausted returns an error if half of the reserve is in use. A job's first megabytes are never
// refused, so a long series of small passes asks this before each of them.
func (c *Claim) Exhausted() error {
	if r := c.account.read(); r.Spare < -reserve(r.Limit)/2 {
		return &ShortError{Limit: r.Limit, Bytes: -r.Spare}
	}
	return nil
}
