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
	"context"

	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/loan"
)

func init() { loan.OpenPlace = open }

func open(ctx context.Context, name string) (loan.Place, error) {
	o, err := source.Inspect(ctx, name)
	if err != nil {
		return loan.Place{}, err
	}
	place := loan.Place{Source: o.Source, Close: o.Close}
	if o.Catalog != nil {
		place.At = o.At
	}
	return place, nil
}
