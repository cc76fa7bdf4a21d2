package failpoint

// statements has the code that takes the place of each marker. The engine and the packages below it
// have no marker, because all packages above a changed one are compiled again.
var statements = map[string]string{
	"store-options": `o.Now, o.Log.FS = faults.UnixMilli, faults.Disk(o.Log.FS)`,
	"steady-clock":  `ts = unix.NsecToTimespec(int64(faults.Drift(time.Duration(ts.Nano()))))`,
	"boot-id":       `id = []byte(strings.TrimSpace(string(id)) + faults.Current().BootID)`,
	"no-lease":      `if faults.Current().NoLease { continue }`,
	"no-wait":       `if faults.Current().NoWait { continue }`,

	// The steps of a move of slots, in their order.
	"recorded": `faults.Reach("recorded", mv.ID)`,
	"copying":  `faults.Reach("copying", c.eng.Marker().Move)`,
	"released": `faults.Reach("released", x.move.ID)`,
	"applied":  `faults.Reach("applied", mv.ID)`,
	"switched": `faults.Reach("switched", mv.ID)`,
	"acquired": `faults.Reach("acquired", mv.ID)`,
	"ceded": `if marker.Event == slot.Ceded {
		faults.Reach("ceded", marker.Move)
		all := m.eng.CountInSlots(marker.Slots)
		ctx = faults.OnErr(ctx, func() {
			if m.eng.CountInSlots(marker.Slots) < all { faults.Reach("deleting", marker.Move) }
		})
	}`,

	// A source stops serving slots at its own marker, and again when the topology names another owner.
	// NoClose has to remove both guards.
	"none-closed": `if faults.Current().NoClose { return nil }`,
	"no-close": `if faults.Current().NoClose {
		if event == slot.Released { marker.Owned = now.Owned }
		if event == slot.Ceded { marker.Owned = now.Owned.Without(mv.Slots) }
	}`,
}
