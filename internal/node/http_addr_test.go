package node_test

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/node"
)

// The test API serves no other Host than this machine's own.
func TestHTTPAddr_IsOfThisMachine(t *testing.T) {
	i := startTest(t, &node.TestConfig{Memory: true, API: true}, "bindAddress=0.0.0.0")
	addr := i.HTTPAddr()
	assert.True(t, strings.HasPrefix(addr, "127.0.0.1:"), "http address %s", addr)
}
