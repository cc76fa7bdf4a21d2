package log

// Old names, for programs that use them.

// Back is the old name of RewindTarget.
//
// Deprecated: use RewindTarget.
type Back = RewindTarget

// TakeBack is the old name of Rewind.
//
// Deprecated: use Rewind.
func (d *Dir) TakeBack(b *Back) (next *Dir, kept []string, err error) { return d.Rewind(b) }

// SetFloor is the old name of SetPin.
//
// Deprecated: use SetPin.
func (d *Dir) SetFloor(name string, from []Cursor) error { return d.SetPin(name, from) }

// ClearFloor is the old name of ClearPin.
//
// Deprecated: use ClearPin.
func (d *Dir) ClearFloor(name string) error { return d.ClearPin(name) }

// Floors is the old name of Pins.
//
// Deprecated: use Pins.
func (d *Dir) Floors() map[string][]Cursor { return d.Pins() }

// SetHold is the old name of SetCap.
//
// Deprecated: use SetCap.
func (l *Log) SetHold(off uint64) { l.SetCap(off) }

// Two of the data formats.
//
// Deprecated: write the number of a format, or 0 for the newest one. Dir.Format returns the format
// of a directory.
const (
	Format    = 5
	OldFormat = 4
)

// quarantine returns b.Quarantine, or else the field with its old name.
func (b *Base) quarantine() []Cursor {
	if b.Quarantine == nil {
		return b.Aside
	}
	return b.Quarantine
}
