package activity

import (
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
)

// Review says how the plan of an undo fits the accidents around it.
type Review struct {
	// Left has the unusual rows of the same host or moment that the undo does not select in full.
	Left []Row `json:"left,omitempty"`
	// Doubts says where good changes can't be told from bad ones.
	Doubts []string `json:"doubts,omitempty"`
}

// ReviewMS is how far before and after its changes a plan is compared with the rows.
const ReviewMS = minute

// ReviewPlan compares a plan with the rows of its time.
func ReviewPlan(plan *undo.Result, rows []Row) (review Review) {
	footprint, during := plan.Footprint(), span{plan.FirstMS, plan.LastMS}
	for _, r := range rows {
		sameHost := slices.ContainsFunc(plan.Selected, func(s undo.Selected) bool {
			return undo.HostOf(s.Address) == undo.HostOf(r.Address)
		})
		switch {
		case r.Unusual == "" || r.UndoneBy != "" || r.Harm == 0 || len(r.Undo) == 0:
			// Nothing of the row calls for an undo.
		case !r.isCoveredBy(&footprint):
			if sameHost || during.widen(moment).overlaps(span{r.FirstMS, r.LastMS}) {
				review.Left = append(review.Left, r)
			}
		case r.Doubt != "" && !slices.Contains(review.Doubts, r.Doubt):
			review.Doubts = append(review.Doubts, r.Doubt)
		}
	}
	return review
}

func (r *Row) isCoveredBy(f *undo.Footprint) bool {
	first, last := r.FirstMS, r.LastMS
	if r.Unusual == Copy { // these are the times of its marks, and its changes lie anywhere between
		first, last = last, first
	}
	return f.Covers(first, last, r.Changes, r.Address, r.Command)
}

// undoIn returns the receipt of the newest undo that has taken the row back, or nil.
func (r *Row) undoIn(receipts []undo.Receipt, h *history.History) *undo.Receipt {
	for _, receipt := range slices.Backward(receipts) {
		if r.isCoveredBy(&receipt.Footprint) && receipt.MayHaveSelected(r.Prefix) && receipt.IsIn(h) {
			return &receipt
		}
	}
	return nil
}
