package message_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestView_IsOtherThan(t *testing.T) {
	t.Parallel()
	own, host := strings.Repeat("AB", 28), netip.MustParseAddrPort("10.0.0.1:10911")
	at := func(offset int64) string { return string(message.AppendOffsetID(nil, host, offset)) }
	v := message.View{CommitLogOffset: 500}
	assert.False(t, v.IsOtherThan(own), "a record without an ID is taken for another")
	v.Properties = message.PropertyAppend(nil, message.PropertyUniqKey, own)
	v.Properties = message.PropertyAppend(v.Properties, message.PropertyOriginMessageID, at(100))
	for id, want := range map[string]bool{
		own: false, at(500): false, at(100): false, "": false, "x": false,
		at(400): true, strings.Repeat("CD", 28): true, strings.Repeat("CD", 17): true,
	} {
		assert.Equal(t, v.IsOtherThan(id), want, "%q", id)
	}
}
