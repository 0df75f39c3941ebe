package duration

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for text, hours := range map[string]time.Duration{"2h": 2, "+2d": 48, "1d12h": 36, "-0d12h": -12, " -1 d 12h": -36} {
		if got, err := Parse(text); err != nil || got != hours*time.Hour {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "5", "d", "1.5d", "1d5", "1d-1h", "--1d", "1day", "1h1d", "999999d", "1 30m"} {
		if got, err := Parse(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}
