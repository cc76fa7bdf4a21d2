package command

import (
	"sync"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/state"
)

// geoForm says which kind of search command runs.
type geoForm uint8

const (
	geoByCenter geoForm = iota // GEORADIUS
	geoByMember                // GEORADIUSBYMEMBER
	geoModern                  // GEOSEARCH and GEOSEARCHSTORE
)

// geoSort is the order of the results.
type geoSort uint8

const (
	geoUnsorted geoSort = iota
	geoNearest
	geoFarthest
)

// geoQuery is a search as the client requested it.
type geoQuery struct {
	form               geoForm
	readOnly           bool // the _RO commands, which have no STORE
	shape              geoShape
	dist, hash, coord  bool // WITHDIST, WITHHASH, WITHCOORD
	order              geoSort
	any                bool // ANY: stop as soon as count members are found
	count              int64
	store              []byte // destination key; nil: reply with the results
	storeDist          bool   // store distances as scores
	hasMiddle, hasSize bool   // FROMMEMBER or FROMLONLAT, and BYRADIUS or BYBOX, were given
	destination        bool   // the command is GEOSEARCHSTORE

	z     state.ZSet
	found bool
	mem   *geoMemory
}

// geoMemory is the memory of one search.
type geoMemory struct {
	points []geoPoint // empty
	sorter[geoPoint]
}

// geoMemories has the memory of earlier searches.
var geoMemories = sync.Pool{New: func() any { return new(geoMemory) }}

// release gives the memory to later searches, unless it is large. All points become invalid.
func (m *geoMemory) release() {
	if cap(m.points) <= mostPooledItems {
		geoMemories.Put(m)
	}
}

func planGeoRadius(c *Ctx)           { planGeo(c, geoQuery{form: geoByCenter}) }
func planGeoRadiusRO(c *Ctx)         { planGeo(c, geoQuery{form: geoByCenter, readOnly: true}) }
func planGeoRadiusByMember(c *Ctx)   { planGeo(c, geoQuery{form: geoByMember}) }
func planGeoRadiusByMemberRO(c *Ctx) { planGeo(c, geoQuery{form: geoByMember, readOnly: true}) }
func planGeoSearch(c *Ctx)           { planGeo(c, geoQuery{form: geoModern}) }

func planGeoSearchStore(c *Ctx) {
	planGeo(c, geoQuery{form: geoModern, destination: true, store: c.Args[1]})
}

// planGeo plans all search commands.
func planGeo(c *Ctx, q geoQuery) {
	source := c.Args[1]
	rest := c.Args[2:]
	if q.destination {
		source, rest = c.Args[2], c.Args[3:]
	}

	var ok bool
	if q.z, q.found, ok = lookupZSet(c, source); !ok {
		return
	}
	bad := q.parse(rest)
	if bad == "" {
		bad = q.conflicts(string(clip(c.Args[0], len(c.Args[0]))))
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	if !q.found {
		if q.store != nil {
			storeScored(c, q.store, nil)
			c.W.Int(0)
			return
		}
		c.W.Array(0)
		return
	}

	// Only the search shows whether a write is large. It ends early then, and is repeated later.
	most := 0
	if q.store != nil && c.CanDefer {
		most = threshold.LargeElements
	}
	q.mem = geoMemories.Get().(*geoMemory)
	defer q.mem.release()
	points := q.search(most)
	q.mem.points = points[:0]
	if q.store != nil && c.defersWrite(len(points)) {
		return
	}
	if points = q.arrange(points); q.store != nil {
		q.storePoints(c, points, string(source) == string(q.store))
		return
	}
	q.reply(c, points)
}

// parse parses the arguments after the source's key.
func (q *geoQuery) parse(args [][]byte) (bad errorText) {
	switch q.form {
	case geoByCenter:
		if q.shape.long, q.shape.lat, bad = geoPair(args); bad == "" {
			bad = q.radius(args[2:])
		}
		args = args[4:]
	case geoByMember:
		if q.found {
			if bad = q.fromMember(args[0]); bad == "" {
				bad = q.radius(args[1:])
			}
		}
		args = args[3:]
	case geoModern:
	}

	r := q.grammar().Read(args)
	for bad == "" && r.Next() {
		bad = q.apply(&r)
	}
	q.hasMiddle, q.hasSize = r.Has("FROMMEMBER") || r.Has("FROMLONLAT"), r.Has("BYRADIUS") || r.Has("BYBOX")
	q.coord, q.dist = r.Has("WITHCOORD"), r.Has("WITHDIST")
	q.hash, q.any = r.Has("WITHHASH"), r.Has("ANY")
	return endOfOptions(&r, bad)
}

var (
	geoResultGrammar = option.New("ASC", "DESC", "COUNT count", "ANY", "WITHCOORD", "WITHDIST", "WITHHASH")
	geoRadiusGrammar = geoResultGrammar.With("STORE key", "STOREDIST key")
	geoSearchGrammar = geoResultGrammar.
				With("FROMMEMBER member", "FROMLONLAT longitude latitude").
				With("BYRADIUS radius unit", "BYBOX width height unit", "BYPOLYGON corners").
				Either("FROMMEMBER", "FROMLONLAT", "BYPOLYGON").
				Either("BYRADIUS", "BYBOX", "BYPOLYGON").
				Once("BYPOLYGON")
	geoSearchStoreGrammar = geoSearchGrammar.With("STOREDIST")
)

func (q *geoQuery) grammar() option.Grammar {
	switch {
	case q.destination:
		return geoSearchStoreGrammar
	case q.form == geoModern:
		return geoSearchGrammar
	case q.readOnly:
		return geoResultGrammar
	}
	return geoRadiusGrammar
}

// apply parses the values of the reader's current option.
func (q *geoQuery) apply(r *option.Reader) (bad errorText) {
	switch r.Word {
	case "FROMMEMBER":
		if q.found {
			bad = q.fromMember(r.Values[0])
		}
	case "FROMLONLAT":
		q.shape.long, q.shape.lat, bad = geoPair(r.Values)
	case "BYRADIUS":
		bad = q.radius(r.Values)
	case "BYBOX":
		bad = q.boxSize(r.Values)
	case "BYPOLYGON":
		bad = q.polygon(r)
	case "ASC":
		q.order = geoNearest
	case "DESC":
		q.order = geoFarthest
	case "COUNT":
		q.count, bad = intAtLeast(r.Values[0], 1, msgGeoCount)
	case "STORE", "STOREDIST":
		q.storeDist = r.Word == "STOREDIST"
		if !q.destination {
			q.store = r.Values[0]
		}
	}
	return bad
}

// fromMember makes the position of member m the middle of the search.
func (q *geoQuery) fromMember(m []byte) errorText {
	score, ok := q.z.Score(m)
	if !ok {
		return msgGeoMember
	}
	q.shape.long, q.shape.lat = geoPosition(score)
	return ""
}

// radius parses a radius and its unit.
func (q *geoQuery) radius(args [][]byte) (bad errorText) {
	r, ok := parseDouble(args[0])
	switch {
	case !ok:
		return msgGeoRadius
	case r < 0:
		return msgGeoNegRadius
	}
	q.shape.box, q.shape.radius = false, r
	q.shape.unit, bad = geoUnit(args[1])
	return bad
}

// boxSize parses a width, a height and their unit.
func (q *geoQuery) boxSize(args [][]byte) (bad errorText) {
	w, ok := parseDouble(args[0])
	if !ok {
		return msgGeoWidth
	}
	h, ok := parseDouble(args[1])
	switch {
	case !ok:
		return msgGeoHeight
	case w < 0 || h < 0:
		return msgGeoNegBox
	}
	q.shape.box, q.shape.width, q.shape.height = true, w, h
	q.shape.unit, bad = geoUnit(args[2])
	return bad
}

// conflicts returns the error for options that exclude each other or are missing. name is the
// command's name as the client spelled it.
func (q *geoQuery) conflicts(name string) errorText {
	polygon := q.shape.corners != nil // it needs no middle and no size
	switch {
	case q.store != nil && (q.dist || q.hash || q.coord):
		if q.destination {
			return "ERR GEOSEARCHSTORE" + msgGeoWith
		}
		return "ERR STORE option in GEORADIUS" + msgGeoWith
	case q.form == geoModern && !q.hasMiddle && !polygon:
		return msgGeoFrom + name
	case q.form == geoModern && !q.hasSize && !polygon:
		return msgGeoBy + name
	case q.any && q.count == 0:
		return msgGeoAny
	}
	return ""
}

// geoPoint is a member that a search found.
type geoPoint struct {
	scored
	// dist is the distance from the middle, in meters until arrange converts it to units. It may be
	// 0 if the query does not need it.
	dist float64
}

// search returns the members inside the shape, up to limit of them unless limit is 0.
func (q *geoQuery) search(limit int) []geoPoint {
	// As in Redis, COUNT without ANY returns the nearest members.
	if q.count != 0 && q.order == geoUnsorted && !q.any {
		q.order = geoNearest
	}
	if q.any && (limit == 0 || q.count < int64(limit)) {
		limit = int(q.count)
	}

	points, filter := q.mem.points, newGeoFilter(&q.shape)
	for _, cell := range q.shape.appendCells(make([]geoCell, 0, len(geoCompass))) {
		if points = q.collect(points, cell, &filter, limit); limit > 0 && len(points) == limit {
			break
		}
	}
	return points
}

// arrange sorts the points that search has found, and returns those that COUNT selects.
func (q *geoQuery) arrange(points []geoPoint) []geoPoint {
	n := len(points)
	if q.count != 0 {
		n = int(min(int64(n), q.count))
	}
	if q.order == geoUnsorted {
		points = points[:n]
	} else {
		points = q.first(points, n)
	}

	for i := range points {
		points[i].dist /= q.shape.unit
	}
	return points
}

// first returns the first n points in the order of the result.
func (q *geoQuery) first(points []geoPoint, n int) []geoPoint {
	return q.mem.sorted(points, 0, n, q.rank, func(_, _ *geoPoint) int { return 0 })
}

// rank returns a number that is ordered as the points of the result are.
func (q *geoQuery) rank(p *geoPoint) uint64 {
	if q.order == geoFarthest {
		return ^floatRank(p.dist)
	}
	return floatRank(p.dist)
}

// collect appends the members of a cell that are inside the shape. It stops when there are limit
// points.
func (q *geoQuery) collect(points []geoPoint, cell geoCell, filter *geoFilter, limit int) []geoPoint {
	needsDistance := q.dist || q.storeDist || q.order != geoUnsorted
	low := float64(cell.aligned())
	cell.bits++
	high := float64(cell.aligned())
	cur := q.z.At(q.z.RankOfScore(low, false))
	for {
		score, m, ok := cur.Next()
		if !ok || score >= high {
			return points
		}
		long, lat := geoPosition(score)
		p := geoPoint{scored: scored{m, score}}
		verdict := filter.judge(long, lat)
		if verdict == geoOutside {
			continue
		}
		if verdict == geoUnsure {
			if p.dist, ok = q.shape.distance(long, lat); !ok {
				continue
			}
		} else if needsDistance {
			p.dist = geoDistance(q.shape.long, q.shape.lat, long, lat)
		}

		switch points = append(points, p); {
		case limit > 0 && len(points) >= limit:
			return points
		case limit == 0 && q.count > 0 && int64(len(points)-leastLosers)/2 >= q.count:
			points = q.dropLosers(points, filter)
		}
	}
}

// leastLosers is how many points beyond twice the COUNT are collected before dropLosers runs.
const leastLosers = 24

// dropLosers keeps only the points that COUNT selects so far. It makes the filter reject positions
// that would come after all of these.
func (q *geoQuery) dropLosers(points []geoPoint, filter *geoFilter) []geoPoint {
	points = append(points[:0], q.first(points, int(q.count))...)
	if last := points[len(points)-1].dist; q.order == geoFarthest {
		filter.rejectNearer(last)
	} else {
		filter.rejectFarther(last)
	}
	return points
}

func (q *geoQuery) reply(c *Ctx, points []geoPoint) {
	c.W.Array(len(points))
	extra := boolInt(q.dist) + boolInt(q.hash) + boolInt(q.coord)
	for i := range points {
		p := &points[i]
		if extra > 0 {
			c.W.Array(1 + extra)
		}
		c.W.Bulk(p.member)
		if q.dist {
			writeDistance(c.W, p.dist)
		}
		if q.hash {
			c.W.Int(int64(p.score))
		}
		if q.coord {
			writePosition(c.W, p.score)
		}
	}
}

// storePoints plans to replace the destination by the points. own says that the destination is also
// the source.
func (q *geoQuery) storePoints(c *Ctx, points []geoPoint, own bool) {
	items := make([]scored, len(points))
	for i := range points {
		items[i] = points[i].scored
		if q.storeDist {
			items[i].score = points[i].dist
		}
		if own {
			items[i].member = c.Copy(items[i].member)
		}
	}
	storeScored(c, q.store, items)
	c.W.Int(int64(len(items)))
}

// geoStoreKeys finds the keys of GEORADIUS and GEORADIUSBYMEMBER. These are the source and the key
// after each STORE or STOREDIST, of which the last one counts.
func geoStoreKeys(args [][]byte, pos []int) ([]int, bool) {
	if len(args) < 2 {
		return pos, false
	}
	pos = append(pos, 1)
	for i := 5; i+1 < len(args); i++ {
		if isWord(args[i], "store") || isWord(args[i], "storedist") {
			i++
			pos = append(pos, i)
		}
	}
	return pos, true
}
