// Package kevyarchive lets kevy.OpenHistory open archives, in a folder or in S3. It is a package of
// its own so that other programs don't link the S3 client.
//
// # What programs use
//
// No name of this package: a program imports it as it imports a driver of database/sql.
//
//	import _ "github.com/kevydb/kevy/kevyarchive"
//
//	history, err := kevy.OpenHistory(ctx, "s3://bucket/prefix")
//
// The URL and the credentials are those of the setting archive-url.
package kevyarchive

import (
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/loan"
)

func init() { loan.OpenPlace = source.Open }
