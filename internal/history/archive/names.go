package archive

import (
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/snapshot"
)

// ours matches the names of all objects of an archive. Nothing else is ever deleted.
//
// A name says what the object contains. Then follows its origin: the history it was written for,
// the time (unix ms) and a random number, so that no two writers ever write the same object.
// Objects of archives of version 1 have no origin.
var ours = regexp.MustCompile(
	`^(pages/\d{20}|shard-\d\d/\d{20}\.(?:sealed|guide|seg\.\d+-\d+)|` +
		`snapshots/[0-9a-f]{16}/(?:SET|shard-\d\d\.snap)|ARCHIVE)` +
		`(?:\.(\d{1,9})-([0-9a-f]{1,12})-[0-9a-f]{8})?$`)

// origin says for which history and when an object was written. It is zero for objects of archives
// of version 1.
type origin struct {
	history int
	ms      int64
}

// fullName returns a new name for an object with the plain name plain.
func fullName(plain string, id int, nowMS int64) string {
	return fmt.Sprintf("%s.%d-%x-%08x", plain, id, nowMS, rand.Uint32())
}

// splitName splits a name into the plain name, which says what the object contains, and the origin.
// ok is false if the name does not belong to an archive.
func splitName(name string) (plain string, from origin, ok bool) {
	m := ours.FindStringSubmatch(name)
	if m == nil {
		return "", from, false
	}
	from.history, _ = strconv.Atoi(m[2]) // the expression allows only numbers
	from.ms, _ = strconv.ParseInt(m[3], 16, 64)
	return m[1], from, true
}

const pagesFolder = "pages/"

// stem returns how the names of the objects with a number in a list begin. Stems sort by number.
func stem(list int, number uint64) string {
	switch list {
	case pageList:
		return fmt.Sprintf("%s%020d", pagesFolder, number)
	case setList:
		return "snapshots/" + snapshot.FormatID(number)
	}
	return fmt.Sprintf("shard-%02d/%020d", list-firstShard, number)
}

// spanAround returns the least span in which an object can be. It reverses stem.
func spanAround(name string) span {
	if id := setOf(name); id != "" {
		return spanOf(setList, only(setNumber(id)))
	}
	folder, digits, _ := strings.Cut(groupOf(name), "/")
	number, _ := strconv.ParseUint(digits, 10, 64) // no page has a name without a number
	if shard, err := strconv.ParseUint(strings.TrimPrefix(folder, "shard-"), 10, 8); err == nil {
		return spanOf(firstShard+int(shard), only(number))
	}
	return spanOf(pageList, only(number))
}

func setNumber(id string) uint64 {
	number, _ := strconv.ParseUint(id, 16, 64) // only snapshot.FormatID makes ids
	return number
}

const sealedSuffix = ".sealed"

// segmentFile returns the name of one of a segment's files, which is also a plain name.
func segmentFile(shard int, number uint64, suffix string) string {
	return stem(firstShard+shard, number) + suffix
}

// partObject returns the plain name of raw bytes of a segment.
func partObject(shard int, number uint64, from, to int64) string {
	return fmt.Sprintf("shard-%02d/%020d.seg.%d-%d", shard, number, from, to)
}

// setObject returns the plain name of a file of a snapshot set.
func setObject(id, file string) string { return "snapshots/" + id + "/" + file }

// shardObject returns the plain name of a shard's file in a snapshot set.
func shardObject(id string, shard int) string {
	return setObject(id, path.Base(snapshot.ShardPath("", shard)))
}

// setFile returns the name of file i of a set with the given number of shards.
func setFile(i, shards int) string {
	if i == shards {
		return snapshot.SetFile
	}
	return path.Base(snapshot.ShardPath("", i))
}
