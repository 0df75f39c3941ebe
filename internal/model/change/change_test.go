package change_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// The body is a stored format.
const body = `[{"kind":"topic","name":"T","row":null},{"kind":"topicDeleted","name":"T","row":7}]`

func viewOf(t testing.TB) *message.View {
	rec, err := change.Record(1, []change.Made{{Kind: change.Topic, Name: "T"}, {Kind: change.TopicDeleted, Name: "T", Row: 7}})
	require.NoError(t, err, rec)
	require.Equal(t, string(rec.Body), body, rec)
	return &message.View{BornHost: rec.BornHost, Properties: rec.Properties, Body: rec.Body}
}

func TestParse(t *testing.T) {
	v := viewOf(t)
	list, err := change.Parse(v)
	assert.True(t, err == nil && len(list) == 2 && change.Removed(list[0].Row) && string(list[1].Row) == "7", "got %s: %v", list, err)
	forged, _ := change.Parse(&message.View{Properties: v.Properties, Body: v.Body})
	assert.Len(t, forged, 0, "from another born host")
	_, err = change.Parse(&message.View{BornHost: v.BornHost, Properties: v.Properties})
	assert.Error(t, err, "without a body")
	v.Properties = nil
	if list, _ := change.Parse(v); len(list) > 0 {
		t.Error("a record without the broker's property counts")
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(body))
	f.Add([]byte(`[{"kind":"topic"},{"name":1}]`))
	v := viewOf(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		v.Body = text
		list, err := change.Parse(v)
		assert.False(t, err != nil && len(list) > 0, "a part of a malformed record counts")
	})
}
