package undo

import (
	"errors"
	"slices"
)

// A group takes two round trips, and can't grow: Redis compares each key of a WATCH with all that
// the connection watches. So a far Redis gets a *wave* of groups at once, each on a connection of
// its own.

// A group that fails in a wave is cut into so many for the next one.
const waveSplit = 16

// stepKeys implements destination.
func (w *remoteWriter) stepKeys() int { return groupKeys * w.remote.Lanes() }

// writeWaves does what writeUnits does, for units whose order does not matter.
func writeWaves[U any](w *remoteWriter, units []U, open func([]U) (*remoteGroup, error)) error {
	if len(units) <= groupKeys {
		return writeUnits(w, units, open)
	}

	var alone [][]U // busy keys, streams and large values
	for waiting := [][]U{units}; len(waiting) > 0; {
		var groups []*remoteGroup
		var taken [][]U
		for w.mostUnits = groupKeys; len(waiting) > 0 && len(groups) < w.remote.Lanes(); {
			g, err := open(waiting[0])
			if err != nil {
				return err
			}
			groups, taken = append(groups, g), append(taken, waiting[0][:g.units])
			if waiting[0] = waiting[0][g.units:]; len(waiting[0]) == 0 {
				waiting = waiting[1:]
			}
		}

		// Also after a failure, the report needs all groups that were written.
		results, err := w.attemptWave(groups)
		for i, result := range results {
			switch n := len(taken[i]); {
			case result == nil:
				err = errors.Join(err, groups[i].written())
			case errors.Is(result, ErrChanged) && n > 1:
				waiting = slices.AppendSeq(waiting, slices.Chunk(taken[i], max(1, n/waveSplit)))
			case errors.Is(result, ErrChanged), errors.Is(result, ErrAlone):
				alone = append(alone, taken[i])
			case err == nil:
				err = result
			}
		}
		if err != nil {
			return err
		}
	}

	for _, units := range alone {
		if err := writeUnits(w, units, open); err != nil {
			return err
		}
	}
	return nil
}

// attemptWave is attempt for several groups. It returns the result of each.
func (w *remoteWriter) attemptWave(groups []*remoteGroup) ([]error, error) {
	if err := w.claim.Check(); err != nil {
		return nil, err
	}
	watched := make([][]RemoteKey, len(groups))
	for i, g := range groups {
		watched[i] = g.remoteKeys()
	}
	if !slices.ContainsFunc(watched, func(keys []RemoteKey) bool { return len(keys) > 0 }) {
		return make([]error, len(groups)), nil
	}
	if err := w.remote.WatchEach(watched); errors.Is(err, ErrAlone) {
		return slices.Repeat([]error{err}, len(groups)), nil
	} else if err != nil {
		return nil, err
	}

	// A plan's writes are valid only until the next frame is replayed.
	for _, g := range groups {
		if err := w.catchUp(g.replays()); err != nil {
			return nil, err
		}
	}
	results, writes := make([]error, len(groups)), make([][]RemoteWrite, len(groups))
	for i, g := range groups {
		w.writes = nil
		if slices.ContainsFunc(g.keys, keyRef.isStream) {
			results[i] = ErrAlone
		} else if results[i] = w.planWatched(g, watched[i]); results[i] == nil {
			writes[i] = w.writes
		} else if !isBusy(results[i]) {
			return nil, results[i]
		}
	}
	for i, err := range w.remote.CommitEach(writes) {
		results[i] = errors.Join(results[i], err)
	}
	return results, nil
}
