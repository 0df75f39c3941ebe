package shard

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// The Java hash of one character is its number. Brokers and proxies of all versions must agree on these places.
func TestOf_IsFixed(t *testing.T) {
	for hash, want := range []int32{0, 55, 62, 8, 45, 59, 86, 97, 82, 59} {
		assert.Equal(t, Of(string(rune(hash)), 100), want, hash)
	}
}
