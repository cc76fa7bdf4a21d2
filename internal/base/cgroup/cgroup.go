// Package cgroup finds the control groups of this process on Linux, in version 1 and 2. Its
// functions take the root of the file system.
package cgroup

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// File returns the text of a file of a control group, or "" if there is none.
func File(files fs.FS, dir, name string) string {
	text, err := fs.ReadFile(files, path.Join(dir, name))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// Dirs returns the directories of the process's control group and of its parents, for a
// controller. Each of them may set a limit.
func Dirs(files fs.FS, controller string) (dirs []string) {
	of, unified := groupOf(files, controller)
	for line := range strings.Lines(File(files, "proc/self", "mountinfo")) {
		// id parent device root mount-point options... - type source super-options
		before, after, ok := strings.Cut(line, " - ")
		place, kind := strings.Fields(before), strings.Fields(after)
		if !ok || len(place) < 5 || len(kind) < 3 {
			continue
		}

		var group string
		switch {
		case kind[0] == "cgroup" && slices.Contains(strings.Split(kind[2], ","), controller):
			group = of
		case kind[0] == "cgroup2":
			group = unified
		default:
			continue
		}

		root, mounted := place[3], strings.TrimPrefix(place[4], "/")
		rest, within := strings.CutPrefix(group, strings.TrimSuffix(root, "/"))
		if !within {
			rest = "" // seen from inside a container: the mounted directory is the container's own group
		}

		for dir := path.Join(mounted, rest); ; dir = path.Dir(dir) {
			dirs = append(dirs, dir)
			if len(dir) <= len(mounted) {
				break
			}
		}
	}
	return dirs
}

// groupOf returns the process's control groups for a controller: that of version 1, and that of
// version 2.
func groupOf(files fs.FS, controller string) (of, unified string) {
	for line := range strings.Lines(File(files, "proc/self", "cgroup")) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		if parts[1] == "" {
			unified = parts[2]
		} else if slices.Contains(strings.Split(parts[1], ","), controller) {
			of = parts[2]
		}
	}
	return of, unified
}

// Limit returns the lowest of the limits in some files of a control group, or 0 if none is set.
func Limit(files fs.FS, dir string, names ...string) (least int64) {
	for _, name := range names {
		least = Lower(least, Bytes(File(files, dir, name)))
	}
	return least
}

// Bytes parses a limit. It returns 0 for none, which version 2 writes as "max", and version 1 as a
// very large number.
func Bytes(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || n > 1<<60 {
		return 0
	}
	return n
}

// Lower returns the lower of two limits, of which 0 means none.
func Lower(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
