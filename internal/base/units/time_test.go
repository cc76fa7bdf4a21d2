package units_test

import (
	"math/rand/v2"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the tests must not depend on the zones that this machine has

	"github.com/kevydb/kevy/internal/history"
)

// asPrinted are the ways in which programs print the time 2026-02-27 22:48:44.5 in UTC, or in the
// zone that they name.
var asPrinted = []string{
	"Fri Feb 27 22:48:44 UTC 2026",        // date
	"Fri Feb 27 10:48:44 PM UTC 2026",     // date, in English
	"Fri 27 Feb 22:48:44 UTC 2026",        // date, in British English
	"Fri, 27 Feb 2026 22:48:44 +0000",     // date -R
	"2026-02-27T22:48:44+00:00",           // date -Iseconds, Python's isoformat
	"2026-02-27T22:48:44,500000000+00:00", // date -Ins
	"2026-02-27 22:48:44+00:00",           // date --rfc-3339=seconds, Python's str
	"2026-02-27 23:48:44.5+01",            // PostgreSQL
	"2026-02-28 04:18:44.5+05:30",
	"Fri Feb 27 22:48:44.5 2026 UTC",
	"2026-02-27 22:48:44.500000",      // Python
	"Fri Feb 27 22:48:44 2026",        // ctime
	"Feb 27 22:48:44",                 // journalctl
	"2026-02-27T22:48:44+0000",        // journalctl -o short-iso
	"Fri 2026-02-27 22:48:44 UTC",     // journalctl -o short-full
	"2026-02-27 22:48:44.5 +0000 UTC", // Go
	"2026-02-27 16:48:44.5 -0600 CST m=+0.000012345",
	"2026-02-28 01:48:44 +0300 +03",
	"Fri Feb 27 2026 23:48:44 GMT+0100 (Central European Standard Time)", // JavaScript
	"2026-02-27T22:48:44.500Z",
	"Fri, 27 Feb 2026 22:48:44 GMT",
	"27/Feb/2026:22:48:44 +0000", // nginx, Apache
	"[27/Feb/2026:22:48:44 +0000]",
	"[27/Feb/2026:22:48:44",             // one field of that line
	"2026/02/27 22:48:44",               // nginx's log of errors
	"[Fri Feb 27 22:48:44.500000 2026]", // Apache's log of errors
	"27 Feb 2026 22:48:44.500",          // Redis
	"1772232524", "1772232524.5", "1772232524.500000", "1772232524500", "1772232524500.25", "1772232524500000",
	" 2026-02-27   22:48:44 utc\n", "2026-02-27t22:48:44z", "FEB 27 2026 22:48:44", "february 27, 2026 10:48:44 pm",
	"2026-02-27 23:48:44 Europe/Paris",
	"2/27/2026, 10:48:44.500\u202fPM",         // browsers in the United States
	"27/02/2026, 22:48:44",                    // and in Britain
	"27.2.2026, 22:48:44",                     // and in Germany
	"Feb 27, 2026 @ 22:48:44.500",             // Kibana
	"2026-02-27T23:48:44+01:00[Europe/Paris]", // Java
	"2026-02-27T22:48:44Z[UTC]",
	"Friday, February 27th, 2026 at 10:48:44 p.m.",
	"20260227T224844Z", "20260227224844", "20260227-224844", "20260227T234844.5+0100", "27-Feb-2026 22:48:44",
	"@1772232524", "1772232524500-0", `"2026-02-27T22:48:44Z"`, "2026-02-27 23:48:44 UTC +1",
}

func TestParseTimeAsPrinted(t *testing.T) {
	now := time.Date(2026, 3, 1, 10, 0, 0, 5_000_000, time.UTC)
	for _, text := range asPrinted {
		got, err := history.ParseTime(text, now)
		if after := got.Sub(time.Date(2026, 2, 27, 22, 48, 44, 0, time.UTC)); err != nil || after%(time.Second/2) != 0 ||
			after < 0 || after > time.Second/2 {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}

// size: it is a table of cases
func TestParseTime(t *testing.T) {
	zone := time.FixedZone("EET", 2*3600)
	now := time.Date(2026, 3, 1, 10, 0, 0, 5_000_000, zone)
	for text, want := range map[string]string{
		"2026-02-28T08:42:00Z":           "2026-02-28T08:42:00.000Z",
		"2026-02-28T10:42:00.1239+01:00": "2026-02-28T10:42:00.123+01:00",
		"2026-02-28 23:59":               "2026-02-28T23:59:00.000+02:00",
		"2026-02-28 23:59:58.75":         "2026-02-28T23:59:58.750+02:00",
		"2026-02-28 23:59 EET":           "2026-02-28T23:59:00.000+02:00",
		"2026-02-28":                     "2026-02-28T00:00:00.000+02:00",
		"28 Feb":                         "2026-02-28T00:00:00.000+02:00",
		"Dec 31 23:50:00":                "2025-12-31T23:50:00.000+02:00",
		"Feb 29 10:00":                   "2024-02-29T10:00:00.000+02:00",
		"yesterday 10:42":                "2026-02-28T10:42:00.000+02:00",
		"10:42 Yesterday":                "2026-02-28T10:42:00.000+02:00",
		"yesterday":                      "2026-02-28T00:00:00.000+02:00",
		"today":                          "2026-03-01T00:00:00.000+02:00",
		"yesterday at 10:42":             "2026-02-28T10:42:00.000+02:00",
		"yesterday noon":                 "2026-02-28T12:00:00.000+02:00",
		"Friday 09:42":                   "2026-02-27T09:42:00.000+02:00",
		"fri":                            "2026-02-27T00:00:00.000+02:00",
		"Sunday 09:42":                   "2026-03-01T09:42:00.000+02:00",
		"Sunday 10:42":                   "2026-02-22T10:42:00.000+02:00",
		"last Sunday 9am":                "2026-02-22T09:00:00.000+02:00",
		"9am":                            "2026-03-01T09:00:00.000+02:00",
		"12 AM":                          "2026-03-01T00:00:00.000+02:00",
		"07:42 (UTC)":                    "2026-03-01T07:42:00.000Z",
		"25.12.2025 10:42":               "2025-12-25T10:42:00.000+02:00",
		"01.02.2026":                     "2026-02-01T00:00:00.000+02:00",
		"2/2/2026":                       "2026-02-02T00:00:00.000+02:00",
		"20260228":                       "2026-02-28T00:00:00.000+02:00",
		"20260228T1042Z":                 "2026-02-28T10:42:00.000Z",
		"Sept 3":                         "2025-09-03T00:00:00.000+02:00",
		"now-15m":                        "2026-03-01T09:45:00.005+02:00",
		"now() - 1d12h":                  "2026-02-27T22:00:00.005+02:00",
		"\u221215m":                      "2026-03-01T09:45:00.005+02:00",
		"-1.5d":                          "2026-02-27T22:00:00.005+02:00",
		"-PT15M":                         "2026-03-01T09:45:00.005+02:00",
		"today 09:00:01":                 "2026-03-01T09:00:01.000+02:00",
		"09:42":                          "2026-03-01T09:42:00.000+02:00",
		"07:42 UTC":                      "2026-03-01T07:42:00.000Z",
		"10:00:00.005":                   "2026-03-01T10:00:00.005+02:00",
		"-15m":                           "2026-03-01T09:45:00.005+02:00",
		"-1h30m":                         "2026-03-01T08:30:00.005+02:00",
		"-1.5h":                          "2026-03-01T08:30:00.005+02:00",
		"-250ms":                         "2026-03-01T09:59:59.755+02:00",
		"-1d":                            "2026-02-28T10:00:00.005+02:00",
		"-2W":                            "2026-02-15T10:00:00.005+02:00",
		"- 1 day":                        "2026-02-28T10:00:00.005+02:00",
		"1 hour ago":                     "2026-03-01T09:00:00.005+02:00",
		"an Hour Ago":                    "2026-03-01T09:00:00.005+02:00",
		"2 days, 3 hours ago":            "2026-02-27T07:00:00.005+02:00",
		"5 mins ago":                     "2026-03-01T09:55:00.005+02:00",
		"1 month ago":                    "2026-02-01T10:00:00.005+02:00",
		"now":                            "2026-03-01T10:00:00.005+02:00",
	} {
		got, err := history.ParseTime(text, now)
		if err != nil || history.FormatTime(got) != want {
			t.Errorf("%q: %s, %v; want %s", text, history.FormatTime(got), err, want)
		}
	}
}

// TestTimesThatAreRefused checks that each error names its cause.
func TestTimesThatAreRefused(t *testing.T) {
	now := time.Date(2026, 3, 1, 10, 0, 0, 5_000_000, time.FixedZone("EET", 2*3600))
	for text, want := range map[string]string{
		"10:42": "after now", "2026-03-01 10:42": "after now", "1972232524": "after now",
		"": "want ", "7": "want ", "next Friday": "want ", "last night": "want ", "yesterday 2026-02-01": "want ",
		"09:00 +01:00 or so": "want ", "09:00 09:30": "want ", "now-1d/d": "want ", "Feb 2026": "want ",
		"15m": "this is a duration", "-15": "needs a unit", "-1h30": "the last number needs a unit",
		"now-1M": "minutes or months", "-1,5h": "a comma", "2 fortnights ago": `"fortnights" is no unit`,
		"-99999999999999999h": "too large", "99999999999999999999 days ago": "too large",
		"tomorrow 09:00": "after now", "yesterday midnight": "the start or the end",
		"2026-02-30 10:00": "no such day", "Feb 30": "no such day", "13/13/2025": "no such day", "2025-13-01": "no such day",
		"01/02/2026 10:00": "1 February or January 2: write 2026-02-01 or 2026-01-02",
		"26-02-25":         "four digits", "25 Feb 26": "four digits",
		"Mon Feb 27 10:42:00 UTC 2026": "2026-02-27 is a Friday, not a Monday", "Fri yesterday": "is a Saturday",
		"08:00 +01:00 +02:00": "contradict", "08:00 +01:00 UTC": "contradict",
		"2026-02-27T08:00+05:00[Europe/Paris]": "contradict",
		"-1e9d":                                "no unit",
		"10:42:99":                             "no such time of day",
		"25:00":                                "no such time of day", "24:00": "no such time of day",
		"2026-02-28 24:00": "no such time of day", "2026-02-28 23:59:60": "no such time of day",
		"2026-02-28 10:00 CST": `time zone "CST"`, "2026-02-28 10:00 XYZ": `time zone "XYZ"`,
		"09:00 EEST":                          `time zone "EEST"`,
		"Sat Feb 28 10:42:00 IST 2026":        `time zone "IST"`,
		"2026-02-28 10:00 Europe/Atlantis":    `time zone "Europe/Atlantis"`,
		"2026-02-28 10:00 +99:00":             "no time zone +99:00",
		"2026-02-28 10:00 ../../etc/passwd/x": "want ",
	} {
		if got, err := history.ParseTime(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %s, %v; want an error with %q", text, got, err, want)
		}
	}
}

// TestParseTimeAsDate compares the reading of times with that of the program date, around the days
// on which clocks are changed.
func TestParseTimeAsDate(t *testing.T) {
	date, err := exec.LookPath("date")
	if err == nil {
		err = exec.Command(date, "-d", "2026-02-28 10:00", "+%s").Run()
	}
	if err != nil {
		t.Skip("no GNU date: ", err)
	}
	now := time.Date(2026, 12, 30, 12, 0, 0, 0, time.UTC)
	for name, texts := range map[string][]string{
		"Europe/Berlin": {
			"2026-03-29 02:30", "2026-03-29 03:00", "2026-10-25 02:30 CET", "2026-10-25 02:30 CEST",
			"2026-10-25", "2026-10-25 24:00",
		},
		"America/Chicago": {
			"2026-03-08 02:30", "2026-11-01 01:30 CST", "2026-11-01 01:30 CDT", "2026-11-01 01:30 -06",
		},
		"Africa/Cairo":        {"2026-04-24", "2026-04-24 00:30", "2026-04-24 01:00"},
		"Australia/Lord_Howe": {"2026-10-04 02:15"},
		"Pacific/Apia":        {"2011-12-30 10:00", "2011-12-31 10:00"},
	} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Skip(err)
		}
		for _, text := range texts {
			cmd := exec.Command(date, "-d", text, "+%s")
			cmd.Env = []string{"TZ=" + name, "LC_ALL=C"}
			out, wantErr := cmd.Output()
			got, err := history.ParseTime(text, now.In(zone))
			want, _ := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64) // 0 with an error
			if (err == nil) != (wantErr == nil) || err == nil && got.Unix() != want {
				t.Errorf("%s in %s: %s, %v; date says %s, %v", text, name, got, err, out, wantErr)
			}
		}
	}
}

// TestTimesThatHappenTwice checks that the user is asked which of the two is meant.
func TestTimesThatHappenTwice(t *testing.T) {
	now := time.Date(2026, 12, 30, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2026-10-25 02:30 Europe/Berlin":       "add +02:00 for the first, or +01:00 for the second",
		"2026-11-01 01:30 America/Chicago":     "add -05:00 for the first, or -06:00 for the second",
		"2026-04-05 01:45 Australia/Lord_Howe": "add +11:00 for the first, or +10:30 for the second",
	} {
		if got, err := history.ParseTime(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %s, %v; want an error with %q", text, got, err, want)
		}
		offset := strings.Fields(want)[1]
		if got, err := history.ParseTime(text+" "+offset, now); err != nil || got.Format("-07:00") != offset {
			t.Errorf("%q with %s: %s, %v", text, offset, got, err)
		}
	}
}

// TestAgoAtTheCalendarsEdges counts back from the end of a month, and from both passes of an hour
// that clocks repeat.
func TestAgoAtTheCalendarsEdges(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range [][3]string{
		{"2026-03-31T10:00:00+02:00", "1 month ago", "2026-02-28T10:00:00+01:00"},
		{"2024-02-29T10:00:00+01:00", "-1y", "2023-02-28T10:00:00+01:00"},
		{"2026-10-25T02:30:00+02:00", "-15m", "2026-10-25T02:15:00+02:00"},
		{"2026-10-25T02:30:00+01:00", "-15m", "2026-10-25T02:15:00+01:00"},
		{"2026-10-25T10:00:00+01:00", "-1d", "2026-10-24T10:00:00+02:00"},
	} {
		now, err := time.Parse(time.RFC3339, tc[0])
		if err != nil {
			t.Fatal(err)
		}
		if got, err := history.ParseTime(tc[1], now.In(berlin)); err != nil || got.Format(time.RFC3339) != tc[2] {
			t.Errorf("%s at %s: %s, %v; want %s", tc[1], tc[0], got, err, tc[2])
		}
	}
}

// TestParseTimeAgain: a time that is printed in any layout is read as the same time. Text that was
// damaged is an error or a time, and never one after now.
func TestParseTimeAgain(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	now := time.Date(2026, 12, 30, 12, 0, 0, 0, time.UTC)
	layouts := []string{
		time.UnixDate, time.RFC1123Z, time.RFC1123, time.RFC3339, time.ANSIC, "2006-01-02 15:04:05.999999999 -0700 MST",
		"02/Jan/2006:15:04:05 -0700", "Mon Jan 02 2006 15:04:05 GMT-0700 (MST)", "2006-01-02 15:04:05-07",
	}
	for range 3000 {
		want := now.Add(-time.Duration(rng.Int64N(int64(50 * 365 * 24 * time.Hour)))).Truncate(time.Second)
		text := want.Format(layouts[rng.IntN(len(layouts))])
		if got, err := history.ParseTime(text, now); err != nil || !got.Equal(want) {
			t.Fatalf("%q: %s, %v", text, got, err)
		}
		b := []byte(text)
		for range 1 + rng.IntN(3) {
			at := rng.IntN(len(b))
			b[at] = " 0123456789:-+.,/TZamago"[rng.IntN(24)]
		}
		if got, err := history.ParseTime(string(b), now); err == nil && got.After(now) {
			t.Fatalf("%q: %s", b, got)
		}
	}
}

func FuzzParseTime(f *testing.F) {
	for _, text := range asPrinted {
		f.Add(text)
	}
	f.Add("2026-02-07 02:48:44 +00:00:04")
	f.Add("1890-02-07 02:48 Europe/Paris")
	now := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, text string) {
		got, err := history.ParseTime(text, now)
		if err != nil {
			return
		}
		again, err := history.ParseTime(history.FormatTime(got), now)
		if got.After(now) || got.Year() > 1000 && (err != nil || !again.Equal(got)) {
			t.Errorf("%q: %s, again %s, %v", text, got, again, err)
		}
	})
}
