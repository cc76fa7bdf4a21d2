// Package kevyarchive lets kevy.OpenHistory open archives, in a folder or in S3. It is a package of
// its own so that other programs don't link the S3 client.
//
// # What programs use
//
// A program imports this package as it imports a driver of database/sql.
//
//	import _ "github.com/kevydb/kevy/kevyarchive"
//
//	history, err := kevy.OpenHistory(ctx, "s3://bucket/prefix")
//
// The URL and the credentials are those of the setting archive-url. The key of an encrypted archive
// comes from [WithKeyFile], or else from the file that KEVY_ARCHIVE_KEY_FILE names.
package kevyarchive

import (
	"context"
	"os"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/loan"
)

func init() { loan.OpenPlace = open }

// WithKeyFile returns a context in which kevy.OpenHistory decrypts archives with the key in a file.
// That is the file of the server's setting archive-key-file.
func WithKeyFile(ctx context.Context, path string) context.Context {
	return archive.WithKey(ctx, vault.KeyFile(path))
}

func open(ctx context.Context, name string) (loan.Place, error) {
	if archive.KeyOf(ctx) == nil {
		ctx = WithKeyFile(ctx, os.Getenv("KEVY_ARCHIVE_KEY_FILE"))
	}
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
