package subscription

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func FuzzPause_IsStoredAsItWasRead(f *testing.F) {
	for _, text := range []string{"true", " TRUE", "false", "2030-01-31T09:00:00.5+08:00", "1900000000", "+2h", "tomorrow", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		until, err := parsePause(text)
		if err != nil {
			return
		}
		got := PaceOf(PauseValues("", until)).Until
		assert.Equal(t, got, until, "%q ends at %d, and once stored at %d", text, until, got)
	})
}
