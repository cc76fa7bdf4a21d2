package archive

import (
	"fmt"
	"strings"
)

// Info calls field for each field of INFO that describes the archive.
func (s *Status) Info(field func(name, value string)) {
	// The lag is rounded up, because 0 promises that the archive has everything. -1 stays as it is.
	lag := s.LagMS
	if lag > 0 {
		lag = (lag + 999) / 1000
	}
	flag := map[bool]string{false: "0", true: "1"}

	field("archive_place", s.Place)
	field("archive_lag_sec", fmt.Sprint(lag))
	field("archive_lag_bytes", fmt.Sprint(s.LagBytes))
	field("archive_cursors", strings.Trim(fmt.Sprint(s.Ends), "[]"))
	field("archive_time", fmt.Sprint(s.CutMS/1000))
	field("archive_segments", fmt.Sprint(s.Segments))
	field("archive_snapshot_sets", fmt.Sprint(s.Sets))
	field("archive_last_set", s.LastSet)
	field("archive_bytes", fmt.Sprint(s.Bytes))
	field("archive_bytes_shipped", fmt.Sprint(s.Shipped))
	field("archive_last_success_time", fmt.Sprint(s.LastOK/1000))
	field("archive_last_check_time", fmt.Sprint(s.CheckedMS/1000))
	field("archive_lost_objects", fmt.Sprint(s.Lost))
	field("archive_lock_sec", fmt.Sprint(s.LockMS/1000))
	field("archive_history", fmt.Sprint(s.History))
	field("archive_current_history", fmt.Sprint(s.Current))
	field("archive_standby", flag[s.Standby])
	field("archive_encrypted", flag[s.Encrypted])
	field("archive_keeps_versions", flag[s.KeepsVersions])
	field("archive_status", string(s.State))
	field("archive_failures", fmt.Sprint(s.Failures))
	field("archive_consecutive_failures", fmt.Sprint(s.InRow))
	if s.Cause != nil {
		field("archive_error", s.Cause.Error())
	}
	if s.CleanupErr != nil {
		field("archive_cleanup_error", s.CleanupErr.Error())
	}
	if s.forget != "" {
		field("archive_forget", s.forget)
	}
	if s.RestoredMS != 0 {
		field("archive_restored_time", fmt.Sprint(s.RestoredMS/1000))
	}
}
