package freeport

import (
	"net"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func listen(t *testing.T, addr string) net.Listener {
	t.Helper()
	l := require.Value(net.Listen("tcp", addr))(t)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func take(t *testing.T, b *blocks, n int) int {
	t.Helper()
	return require.Value(b.take(n))(t)
}

func TestTake_NoneTwice(t *testing.T) {
	t.Parallel()
	// Another process is another owner of blocks.
	other := blocks{between: own.between}
	seen := make(map[int]bool)
	for range 2 * blockPorts {
		for _, b := range []*blocks{&own, &other} {
			first := take(t, b, 3)
			for _, p := range []int{first, first + 1, first + 2} {
				assert.False(t, seen[p], "port %d is handed out twice", p)
				seen[p] = true
			}
		}
	}
}

func TestTake_PassesOverOneInUse(t *testing.T) {
	t.Parallel()
	b := blocks{between: own.between}
	first := take(t, &b, 1)
	listen(t, Address(first+2))
	port := take(t, &b, 4)
	assert.Equal(t, port, first+3, "port")
}

func TestTake_WhatNoBlockHas_Refused(t *testing.T) {
	t.Parallel()
	for _, n := range []int{0, blockPorts} {
		_, err := own.take(n)
		assert.Error(t, err, "%d neighbours are handed out", n)
	}
}

func TestTake_EveryBlockOwned_SaysSo(t *testing.T) {
	t.Parallel()
	narrow := span{own.between.first, own.between.first + blockPorts - 1}
	b := blocks{between: narrow}
	port, err := b.take(1)
	assert.Error(t, err, "port %d", port)
}

func TestAddr_NothingListens(t *testing.T) {
	t.Parallel()
	addr := Addr(t)
	if conn, err := net.Dial("tcp", addr); err == nil {
		_ = conn.Close()
		t.Errorf("something listens at %s", addr)
	}
	l := listen(t, addr)
	assert.Equal(t, l.Addr().String(), addr, "listens at")
}

func TestBelow(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]span{
		"32768\t60999\n": {lowest, highest},
		"20000 60999":    {lowest, 20000},
		"1024\t65535\n":  {lowest, highest},
		"":               {lowest, highest},
		"a b":            {lowest, highest},
	} {
		assert.Equal(t, below(text), want, "%q", text)
	}
}
