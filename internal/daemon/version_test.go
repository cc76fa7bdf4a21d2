package daemon

import (
	"runtime/debug"
	"testing"
)

func TestBuildOf(t *testing.T) {
	revision := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}}
	for _, tc := range []struct {
		linked, module string
		settings       []debug.BuildSetting
		want           buildID
	}{
		{"1.2.3", "v0.0.0-20260102030405-0123456789ab", revision, buildID{"1.2.3", "0123456789ab"}},
		{"dev", "v1.2.3", nil, buildID{"1.2.3", ""}},
		{"dev", "v0.0.0-20260102030405-0123456789ab", nil, buildID{"0.0.0-20260102030405-0123456789ab", "0123456789ab"}},
		{"dev", "v1.3.0-rc.1", revision, buildID{"1.3.0-rc.1", "0123456789ab"}},
		{"dev", "(devel)", nil, buildID{"dev", ""}},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: tc.module}, Settings: tc.settings}
		if got := buildOf(tc.linked, info); got != tc.want {
			t.Errorf("%s, %s: %v, want %v", tc.linked, tc.module, got, tc.want)
		}
	}
}
