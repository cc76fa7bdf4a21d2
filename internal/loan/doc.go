// Package loan is how an embedded store lends its engine to a server in the same process. It is
// also where package kevyarchive leaves its reader for the store. Only these and kevyserve use it.
package loan

import (
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/undo"
)

// Loan has the parts that a store shares with the server. The store fills them in.
type Loan struct {
	// Recall is set by the borrower. The store calls Recall before it closes. Recall returns when
	// nothing uses the parts any more.
	Recall func()

	Engine *engine.Engine
	Undoer *undo.Undoer // shared, because only one undo may run at a time
	// Return ends the loan. The store can then be lent again.
	Return func()
}
