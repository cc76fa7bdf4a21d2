package retention

import "github.com/kevydb/kevy/log"

// HoldAudit returns the hold for a difference that the audit has found after some cursors. nil
// cursors hold nothing. Empty ones, from a damaged record, hold everything.
func HoldAudit(sets Sets, from []log.Cursor) Hold {
	base := sets.Newest(func(s *Set) bool { return log.AtOrAfter(from, s.Cursors()) })
	if from != nil && len(from) == 0 {
		base = sets.After(-1)
	}
	return Hold{base, SetAndLog, Firm, "the audit has found a difference after it"}
}

// CopyBase returns the set from which a full copy for a joining node begins: the newest reachable
// set that is old enough, else the oldest one, and -1 if there is none.
func CopyBase(sets Sets, oldEnough func(*Set) bool) int {
	return max(sets.After(-1), sets.Newest(oldEnough))
}

// HoldCopyBase returns the holds that keep the CopyBase and the log after it. The next set stays
// too, or no set might ever become old enough to replace the base.
func HoldCopyBase(sets Sets, base int) []Hold {
	const why = "for a node that joins the replica group"
	return []Hold{{base, SetAndLog, Firm, why}, {sets.After(base), SetAlone, Firm, why}}
}

// HoldRepair returns the hold for an undo or a restore that reads the history from some cursors on
// more than once. If it begins before the oldest set, all of the history stays.
func HoldRepair(sets Sets, from []log.Cursor) Hold {
	base := CopyBase(sets, func(s *Set) bool { return from != nil && log.AtOrAfter(from, s.Cursors()) })
	return Hold{base, SetAndLog, Firm, "an undo or a restore is reading it"}
}
