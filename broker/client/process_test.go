package client_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestDuplicates_OnlyEqualClockVersionsProveAReconnect(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		version int64
		want    int
	}{
		"a reading of a clock": {1_800_000_000_000, 0},
		"a constant":           {1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			r := parallelRegistry(t)
			older, newer := &conn{id: 1}, &conn{id: 2}
			for _, from := range []*conn{older, newer, older} {
				r.Heartbeat(from, beat("a", sub("T", "*", c.version)))
			}
			assert.Len(t, r.Duplicates("g"), c.want)
		})
	}
}
