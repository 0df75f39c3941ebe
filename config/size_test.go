package config

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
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
		got, err := read(text)
		assert.True(t, got == want && err == nil, "%q reads as %d, %v", text, got, err)
	}
	for _, text := range []string{"512", "64m", "1,5g", "-1g", "much", "99999999999t"} {
		got, err := read(text)
		assert.ErrorContains(t, err, "512m", "%q reads as %d, %v", text, got, err)
	}
}
