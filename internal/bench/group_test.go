package bench

import (
	"slices"
	"strings"
	"testing"
)

// The command in docs/reference/benchmarks.md runs Group on real servers (TestBenchmarkCommands).

func TestGroupRatios(t *testing.T) {
	o := GroupOptions{Cases: []string{"group", "async", "get-group", "get-single"}}
	cases, err := o.chosen()
	if err != nil {
		t.Fatal(err)
	}
	r := groupResult(cases, map[string][]GroupRow{
		"group":      {{Rate: 80}, {Rate: 300}, {Rate: 90}},
		"async":      {{Rate: 100}, {Rate: 400}, {Rate: 300}},
		"get-group":  {{Primary: 3}, {Primary: 3}, {Primary: 3}},
		"get-single": {{Primary: 2}, {Primary: 2}, {Primary: 2}},
	})
	want := []GroupRatio{{"group", "async", "rate", 0.75}, {"get-group", "get-single", "CPU", 1.5}}
	if !slices.Equal(r.Ratios, want) || r.Cases[0].Rate != 90 {
		t.Errorf("%+v", r)
	}
	prints(t, r, "group / async, rate", "0.750")
}

func TestGroupCases(t *testing.T) {
	for name, want := range map[string]string{"redis": "needs a redis-server", "gruop": `case "gruop"`} {
		o := GroupOptions{Cases: []string{name}}
		if _, err := o.chosen(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if cases, err := new(GroupOptions).chosen(); err != nil || len(cases) != len(groupCases)-1 {
		t.Errorf("without Redis: %v, %v", cases, err)
	}
}
