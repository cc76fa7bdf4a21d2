package retention

// keepAgeSteps keeps the sets with which history will begin when MaxAge removes the segments before
// them. Without such a set, newer states would go too. It returns what the sets leave of room.
func (p *planner) keepAgeSteps(start int, room int64) int64 {
	for at := start; p.MaxAge > 0 && p.Sets.After(at) >= 0; {
		// The next step is the newest set that is old enough when this one loses its log. If the limit
		// is new, none may be. Then it is the first set that needs less of the log.
		oldestMS := p.Sets[at].OldestMS
		at = max(p.Sets.After(at), p.Sets.Newest(func(s *Set) bool { return s.TimeMS-p.MaxAge.SlackMS() <= oldestMS }))
		for p.Sets[at].OldestMS == oldestMS && p.Sets.After(at) >= 0 {
			at = p.Sets.After(at)
		}

		if bytes := p.Sets[at].Bytes(); p.kept[at] == "" && bytes <= room {
			p.grant(Hold{at, Step, Named, "history-max-age will let history begin with it"}, start)
			room -= bytes
		}
	}
	return room
}
