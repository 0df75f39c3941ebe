package message

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestRecallHandle(t *testing.T) {
	t.Parallel()
	text := AppendRecallHandle(nil, "GT_Delay", "broker-a", 1796003214001, []byte("FD000000000000000000000000000002684230946E0995B87973000D"))
	const want = "djEgR1RfRGVsYXkgYnJva2VyLWEgMTc5NjAwMzIxNDAwMSBGRDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMjY4NDIzMDk0NkUwOTk1Qjg3OTczMDAwRA=="
	assert.Equal(t, string(text), want, "the handle")
	h, ok := ParseRecallHandle(want)
	wantHandle := (RecallHandle{"GT_Delay", "broker-a", 1796003214001, "FD000000000000000000000000000002684230946E0995B87973000D"})
	assert.True(t, ok && h == wantHandle, "read %+v, %v, want %+v", h, ok, wantHandle)
	_, ok = ParseRecallHandle(strings.TrimRight(want, "="))
	assert.True(t, ok, "a handle without padding is not read")
	for _, bad := range []string{"", "?", "djEgYSBi", "djIgVCBCIDEgSw=="} {
		h, ok = ParseRecallHandle(bad)
		assert.False(t, ok, "%q is read as %+v", bad, h)
	}
	h, ok = ParseRecallHandle("djEgVCBCIHggSw==")
	assert.True(t, ok && h.DeliverMs == -1, "an instant that is no number is read as %+v, %v", h, ok)
}
