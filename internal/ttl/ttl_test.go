package ttl

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
)

// The quick and the full parser agree, and a started message ends when its sender said.
func FuzzMillis(f *testing.F) {
	for _, text := range []string{"5m", "0s", "1ms", "3650d", "3651d", "1h 30min", "5 分钟", "999999999999999999d", "60", "s", "007s"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ms, err := Millis([]byte(text))
		if want, wantErr := Parse(text); ms != want || (err == nil) != (wantErr == nil) {
			t.Fatalf("%q is %d ms (%v), want %d ms (%v)", text, ms, err, want, wantErr)
		}
		if err != nil {
			return
		}
		v := message.View{Topic: []byte("T"), Properties: Start(nil, message.PropertyAppend(nil, Property, text), 1000)}
		end := End(&v, 0)
		require.Equal(t, end, 1000+ms, "%q ends at", v.Properties)
	})
}

func TestEnd_AllocatesNothing(t *testing.T) {
	v := message.View{Topic: []byte("T"), Properties: Start(nil, message.PropertyAppend(nil, Property, "1h 30min"), 1_900_000_000_000)}
	assert.AtMost(t, testing.AllocsPerRun(100, func() { End(&v, 5000) }), 0, "allocations")
}
