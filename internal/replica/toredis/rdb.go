// Package toredis writes kevy's data as an RDB file, which Redis and Valkey load. WriteRDB makes
// the full copy for Redis replicas and for redis-cli --rdb. DumpFile keeps the file that the
// setting dbfilename names, for backup jobs that were written for Redis.
package toredis

import (
	"io"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Options say what an RDB file contains.
type Options struct {
	Form                rdb.Form // which servers can load hashes with field TTLs
	NoKeys, NoFunctions bool     // leave these out
	TimeMS              int64    // time of creation, in unix ms
	Aux                 []string // further header fields: names and values in turn

	Pace *pace.Reader // hears of each key; may be nil
}

// WriteRDB writes all databases of the views as an RDB file. The same views and options give the
// same bytes.
func WriteRDB(w io.Writer, views *engine.Views, o Options) error {
	if err := views.Check(); err != nil {
		return err
	}
	aux := []string{"redis-ver", "7.2.0", "redis-bits", "64", "ctime", strconv.FormatInt(o.TimeMS/1000, 10)}
	f := rdb.NewFileWriter(w, o.Form, HasFieldTTLs(views), append(aux, o.Aux...)...)
	for _, db := range views.Databases() {
		if db != 0 {
			f.Select(db)
		}
		for _, v := range views.Database(db) {
			if err := writeView(f, v, &o); err != nil {
				return err
			}
		}
	}
	return f.End()
}

// HasFieldTTLs reports whether any hash in the views has a field with a TTL.
func HasFieldTTLs(views *engine.Views) bool {
	return slices.ContainsFunc(views.Databases(), func(db int) bool {
		return slices.ContainsFunc(views.Database(db), (*state.View).Dated)
	})
}

// writeView writes what one shard has in one database: the function libraries, then the keys.
func writeView(f *rdb.FileWriter, v *state.View, o *Options) (err error) {
	if !o.NoFunctions {
		v.RebuildLibraries(func(e *effect.Effect) bool { // FUNCTION LOAD REPLACE code
			err = f.Function(e.Args[2])
			return err == nil
		})
	}
	if err != nil || o.NoKeys {
		return err
	}
	v.Ascend(func(e state.Entry) bool {
		deadline, _ := e.Deadline()
		err = f.Key(e.Key(), deadline, func(w *rdb.Writer) { command.WriteFrozen(w, e) })
		o.Pace.Advance()
		return err == nil
	})
	return err
}
