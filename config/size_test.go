package config

import (
	"errors"
	"strings"
	"testing"
)

func TestMemoryLimit_AsPeopleTypeIt(t *testing.T) {
	read := func(text string) (int64, error) {
		c := Default()
		_, err := c.SetFrom("a test", "memoryLimit", text)
		return c.MemoryLimit, errors.Join(err, c.Check())
	}
	for text, want := range map[string]int64{
		"0": 0, "536870912": 512 << 20, "512m": 512 << 20, "512Mi": 512 << 20, " 1 GB ": 1 << 30, "1.5GiB": 3 << 29,
	} {
		if got, err := read(text); got != want || err != nil {
			t.Errorf("%q reads as %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"512", "64m", "1,5g", "-1g", "much", "99999999999t"} {
		if got, err := read(text); err == nil || !strings.Contains(err.Error(), "512m") {
			t.Errorf("%q reads as %d, %v", text, got, err)
		}
	}
}
