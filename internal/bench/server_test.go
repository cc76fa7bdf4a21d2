package bench

import "testing"

func TestStartTriesAnotherPort(t *testing.T) {
	for message, want := range map[string]int{"bind: Address already in use": startTries, "bad flag": 1} {
		tries := 0
		_, err := Start("failing", "/bin/sh", t.TempDir(), func(int, string) []string {
			tries++
			return []string{"-c", "echo " + message}
		})
		if err == nil || tries != want {
			t.Errorf("%s: %d tries, want %d (%v)", message, tries, want, err)
		}
	}
}
