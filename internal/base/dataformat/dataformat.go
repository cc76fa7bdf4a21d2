// Package dataformat has the table of the features that stored frames and snapshots can have.
//
// A data format is a version of a directory's manifest. Each format adds features, which a kevy
// that knows only older formats would misread or report as damage. The manifests of directories and
// archives, the capabilities of replicas and the setting data-format all follow from Table.
package dataformat

import "strconv"

// Features is a set of features. The bits are stored: add new ones at the end.
type Features uint32

// The features.
const (
	Databases  Features = 1 << iota // effects for which effect.IsLater is true
	Authors                         // the names of the user and the client
	Markers                         // the markers of a cluster, and the cause "moved"
	Commands                        // commands, attachments and links; group ids in markers
	Addresses                       // the address of the client
	Conditions                      // the conditions NX, GT and LT
	Copies                          // the cause "copy", and the marks around a full copy from Redis
	Pages                           // the archive has pages, and guides to its segments; no frame changes
)

// Row describes one feature.
type Row struct {
	Feature Features
	Name    string // the capability of a replica that reads the feature
	Format  int    // the data format that adds the feature
	Archive int    // the version of the archive's manifest that adds the feature
	// Rare says that the manifest names the feature once it is used, so that readers need not search
	// other directories for it. All other features come with their format.
	Rare bool
}

// Table has the features in the order of their formats. A released row never changes.
var Table = []Row{
	{Feature: Databases, Name: "databases", Format: 2, Archive: 3},
	{Feature: Authors, Name: "authors", Format: 3, Archive: 4},
	{Feature: Markers, Name: "markers", Format: 4, Archive: 6, Rare: true},
	{Feature: Commands, Name: "commands", Format: 5, Archive: 7},
	{Feature: Addresses, Name: "addresses", Format: 6, Archive: 8},
	{Feature: Conditions, Name: "conditions", Format: 6, Archive: 8},
	{Feature: Copies, Name: "copies", Format: 6, Archive: 8, Rare: true},
	{Feature: Pages, Name: "pages", Format: 7, Archive: 9},
}

// Oldest is the oldest format at which a log can be held. The features up to this format are used
// as soon as a write needs them.
const Oldest = 4

// Newest returns the newest format.
func Newest() int { return Table[len(Table)-1].Format }

// Settings returns the values of the setting data-format.
func Settings() []string {
	values := []string{"auto"}
	for format := Oldest; format <= Newest(); format++ {
		values = append(values, strconv.Itoa(format))
	}
	return values
}

// All returns all features.
func All() Features { return where(func(Row) bool { return true }) }

// Of returns the features that every directory of a format may have.
func Of(format int) Features {
	return where(func(r Row) bool { return r.Format <= format && !r.Rare })
}

// Named returns the feature with a name, or the empty set.
func Named(name string) Features { return where(func(r Row) bool { return r.Name == name }) }

func where(match func(Row) bool) (f Features) {
	for _, r := range Table {
		if match(r) {
			f |= r.Feature
		}
	}
	return f
}

// If returns f if condition is true, and otherwise the empty set.
func (f Features) If(condition bool) Features {
	if condition {
		return f
	}
	return 0
}

// Has reports whether f has all features of other.
func (f Features) Has(other Features) bool { return f&other == other }

// Names returns the names of the features.
func (f Features) Names() (names []string) {
	for _, r := range Table {
		if f.Has(r.Feature) {
			names = append(names, r.Name)
		}
	}
	return names
}

// Latest returns the row of the newest feature, or the zero Row for the empty set.
func (f Features) Latest() (latest Row) {
	for _, r := range Table {
		if f.Has(r.Feature) {
			latest = r
		}
	}
	return latest
}

// Reads returns the format at which a log must be held for a reader that knows the features f.
func (f Features) Reads() int {
	for _, r := range Table {
		if r.Format > Oldest && !f.Has(r.Feature) {
			return r.Format - 1
		}
	}
	return Newest()
}
