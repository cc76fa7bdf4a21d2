package loan

import (
	"context"

	"github.com/kevydb/kevy/internal/history"
)

// OpenPlace opens a data directory or an archive. It is nil unless the program imports package
// kevyarchive.
var OpenPlace func(ctx context.Context, place string) (src history.Source, done func(), err error)
