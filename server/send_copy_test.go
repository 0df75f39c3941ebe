package server

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSendCopy_JoinsOnlyItsOwnBuffers(t *testing.T) {
	t.Parallel()
	c := &conn{server: &Server{opts: Options{MaxOutbound: 1 << 20, Memory: smallBudget()}}, awake: true}
	require.NoError(t, c.openHoldings())
	reused := make([]byte, 1)
	sendCopy := func(b byte) error {
		reused[0] = b
		return c.SendCopy(reused)
	}
	withParts := item{head: []byte("e"), parts: [][]byte{[]byte("f")}, pooled: new(buffer)}
	err := errors.Join(sendCopy('a'), sendCopy('b'), c.Send([]byte("c")), sendCopy('d'), c.enqueue(withParts), sendCopy('g'))
	var got []string
	for _, it := range c.queue {
		got = append(got, string(it.head)+string(bytes.Join(it.parts, nil)))
	}
	want := []string{"ab", "c", "d", "ef", "g"}
	assert.True(t, err == nil && slices.Equal(got, want) && c.queued == 7, "queued %d bytes as %q (%v), want %q", c.queued, got, err, want)
}
