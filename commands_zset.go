package kevy

import (
	"iter"
	"strconv"
)

// Scored is a member of a sorted set with its score.
type Scored struct {
	Member string
	Score  float64
}

// ZAdd adds members to a sorted set or changes their scores. It returns how many members are new.
func (c Commands) ZAdd(key string, members ...Scored) (int64, error) {
	return count(c, scores(members), "ZADD", key)
}

// ZAddNX adds only members that the sorted set does not have, and returns how many these are.
func (c Commands) ZAddNX(key string, members ...Scored) (int64, error) {
	return count(c, scores(members), "ZADD", key, "NX")
}

// ZAddGT adds members to a sorted set or raises their scores. It never lowers a score. It returns
// how many members are new or have another score.
func (c Commands) ZAddGT(key string, members ...Scored) (int64, error) {
	return count(c, scores(members), "ZADD", key, "GT", "CH")
}

// ZAddLT adds members to a sorted set or lowers their scores. It never raises a score. It returns
// how many members are new or have another score.
func (c Commands) ZAddLT(key string, members ...Scored) (int64, error) {
	return count(c, scores(members), "ZADD", key, "LT", "CH")
}

// scores returns scores and members in turn.
func scores(members []Scored) []string {
	var out []string
	for _, m := range members {
		out = append(out, strconv.FormatFloat(m.Score, 'g', -1, 64), m.Member)
	}
	return out
}

// ZRem removes members from a sorted set and returns how many of them were in it.
func (c Commands) ZRem(key string, members ...string) (int64, error) {
	return count(c, members, "ZREM", key)
}

// ZRemRangeByRank removes the members from position start to stop, both inclusive, and returns how
// many these were. A negative position counts from the end.
func (c Commands) ZRemRangeByRank(key string, start, stop int64) (int64, error) {
	return c.integer("ZREMRANGEBYRANK", key, start, stop)
}

// ZRemRangeByScore removes the members with a score from lo to hi, both inclusive, and returns how
// many these were.
func (c Commands) ZRemRangeByScore(key string, lo, hi float64) (int64, error) {
	return c.integer("ZREMRANGEBYSCORE", key, lo, hi)
}

// ZIncr adds by to a member's score and returns the new score.
func (c Commands) ZIncr(key, member string, by float64) (float64, error) {
	f, _, err := c.float("ZINCRBY", key, by, member)
	return f, err
}

// ZScore returns a member's score. ok is false if the member is not in the set.
func (c Commands) ZScore(key, member string) (f float64, ok bool, err error) {
	return c.float("ZSCORE", key, member)
}

// ZRank returns a member's position when the set is ordered by score, beginning with 0. ok is false
// if the member is not in the set.
func (c Commands) ZRank(key, member string) (rank int64, ok bool, err error) {
	v, err := c.Do("ZRANK", key, member)
	rank, ok = v.(int64)
	return rank, ok, err
}

// ZRevRank returns a member's position when the highest score comes first.
func (c Commands) ZRevRank(key, member string) (rank int64, ok bool, err error) {
	v, err := c.Do("ZREVRANK", key, member)
	rank, ok = v.(int64)
	return rank, ok, err
}

// ZCard returns the number of members in a sorted set.
func (c Commands) ZCard(key string) (int64, error) { return c.integer("ZCARD", key) }

// ZCount returns how many members have a score from lo to hi, both inclusive.
func (c Commands) ZCount(key string, lo, hi float64) (int64, error) {
	return c.integer("ZCOUNT", key, lo, hi)
}

// ZRange returns the members from position start to stop, both inclusive, ordered by score. A
// negative position counts from the end.
func (c Commands) ZRange(key string, start, stop int64) ([]Scored, error) {
	return c.scored("ZRANGE", key, start, stop, "WITHSCORES")
}

// ZRevRange returns the members from position start to stop with the highest score first. The first
// ten are at positions 0 to 9.
func (c Commands) ZRevRange(key string, start, stop int64) ([]Scored, error) {
	return c.scored("ZRANGE", key, start, stop, "REV", "WITHSCORES")
}

// ZRangeByScore returns the members with a score from lo to hi, both inclusive, ordered by score.
func (c Commands) ZRangeByScore(key string, lo, hi float64) ([]Scored, error) {
	return c.ZRangeByScoreN(key, lo, hi, -1)
}

// ZRangeByScoreN returns the first n members that ZRangeByScore returns. With a negative n it
// returns all.
func (c Commands) ZRangeByScoreN(key string, lo, hi float64, n int64) ([]Scored, error) {
	return c.scored("ZRANGE", key, lo, hi, "BYSCORE", "LIMIT", 0, n, "WITHSCORES")
}

// ZRevRangeByScoreN returns up to n members with a score from lo to hi, both inclusive, with the
// highest score first. With a negative n it returns all.
func (c Commands) ZRevRangeByScoreN(key string, lo, hi float64, n int64) ([]Scored, error) {
	return c.scored("ZRANGE", key, hi, lo, "BYSCORE", "REV", "LIMIT", 0, n, "WITHSCORES")
}

// ZScan iterates over the members of a sorted set that match a glob pattern, in no particular
// order. See Scan.
func (c Commands) ZScan(key, pattern string) iter.Seq2[Scored, error] {
	return scan(c, pattern, 2, scoredOf, "ZSCAN", key)
}

// ZPopMin removes the member with the lowest score and returns it. ok is false if the set is empty.
func (c Commands) ZPopMin(key string) (m Scored, ok bool, err error) {
	return first(c.ZPopMinN(key, 1))
}

// ZPopMax removes the member with the highest score and returns it. ok is false if the set is
// empty.
func (c Commands) ZPopMax(key string) (m Scored, ok bool, err error) {
	return first(c.ZPopMaxN(key, 1))
}

func first(members []Scored, err error) (Scored, bool, error) {
	if len(members) == 0 {
		return Scored{}, false, err
	}
	return members[0], true, err
}

// ZPopMinN removes up to n members with the lowest scores and returns them, the lowest first.
func (c Commands) ZPopMinN(key string, n int64) ([]Scored, error) {
	return c.scored("ZPOPMIN", key, n)
}

// ZPopMaxN removes up to n members with the highest scores and returns them, the highest first.
func (c Commands) ZPopMaxN(key string, n int64) ([]Scored, error) {
	return c.scored("ZPOPMAX", key, n)
}

// ZInterStore stores in dst the members that are in all of the sorted sets, with the sums of their
// scores. It returns the number of members.
func (c Commands) ZInterStore(dst string, keys ...string) (int64, error) {
	return c.integer("ZINTERSTORE", dst, len(keys), keys)
}

// ZUnionStore stores in dst the members that are in at least one of the sorted sets, with the sums
// of their scores. It returns the number of members.
func (c Commands) ZUnionStore(dst string, keys ...string) (int64, error) {
	return c.integer("ZUNIONSTORE", dst, len(keys), keys)
}

// scored runs a command that replies with members and their scores in turn.
func (c Commands) scored(args ...any) ([]Scored, error) {
	list, err := c.list(args...)
	out := make([]Scored, 0, len(list)/2)
	for ; len(list) > 1 && err == nil; list = list[2:] {
		var m Scored
		m, err = scoredOf(list)
		out = append(out, m)
	}
	return out, err
}

// scoredOf returns the member whose name and score come first in a reply.
func scoredOf(item []any) (m Scored, err error) {
	m.Member, _ = item[0].(string)
	score, _ := item[1].(string)
	m.Score, err = strconv.ParseFloat(score, 64)
	return m, err
}
