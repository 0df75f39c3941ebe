package pop

import (
	"bytes"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func FuzzDecodeWindows(f *testing.F) {
	w := Window{key: Key{"G", "T", 1}, cursor: 9, block: &block{popTime: 1, msgs: []orderedMessage{{offset: 9, due: 5}}}}
	w.flights.set(3, entry{popTime: 1, due: 2})
	w.flights.set(7, entry{popTime: 2, due: 9, state: suspended})
	var out writer
	w.export(out.int(100))
	f.Add(out.b)
	f.Fuzz(func(t *testing.T, body []byte) {
		_, windows, err := decodeWindows(body)
		require.False(t, bytes.Equal(body, out.b) && (err != nil || len(windows[w.key].runs) != 2), "decoded %v, %v", windows, err)
		for _, state := range windows {
			require.True(t, slices.IsSorted(state.offsets), "offsets %v", state.offsets)
			require.AtMost(t, len(state.offsets), len(body), state.offsets)
		}
	})
}
