package store_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// FuzzIndexRecovery damages an index file and opens the store, cleanly stopped or not, with or without its meta file.
// Queries must terminate, return no wrong record and find new ones.
func FuzzIndexRecovery(f *testing.F) {
	f.Add(uint8(0), uint16(0), []byte{0, 0, 0, 0}, false, true)
	f.Add(uint8(3), uint16(36), []byte{0xFF, 0xFF, 0xFF, 0xFF}, true, true)
	f.Add(uint8(9), uint16(104), make([]byte, 400), true, false)
	f.Add(uint8(1), uint16(120), []byte{0x7F, 0, 0, 1, 0, 0, 0, 0}, false, false)
	f.Fuzz(func(t *testing.T, file uint8, at uint16, damage []byte, clean, keepMeta bool) {
		const n = 30
		disk := region.NewMemory()
		opts := indexOptions("")
		opts.Memory, opts.Clock = disk, clock.NewVirtual(1_700_000_000_000)
		s := mustOpen(t, opts)
		putKeyed(t, s, 0, n)
		mustClose(t, s)
		if !clean {
			require.NoError(t, disk.WriteFile("abort", []byte("1")))
		}
		if !keepMeta {
			require.NoError(t, disk.Remove("config/wheelmqStore.json"))
		}
		files, err := disk.List("index")
		if err != nil || len(files) < 4 {
			t.Fatalf("%d index files, %v", len(files), err)
		}
		hurt := int(file) % len(files)
		r, err := disk.Open("index/"+files[hurt].Name, 0)
		require.NoError(t, err)
		from := int(at) % len(r.Bytes())
		to := from + copy(r.Bytes()[from:], damage)

		s = mustOpen(t, opts)
		defer mustClose(t, s)
		findsNothingFalse(t, s, n)
		const units = 40 + 4*smallSlots
		if !clean && hurt == len(files)-1 && keepMeta && to <= units {
			verifyIndex(t, s)
		}
		putKeyed(t, s, n, 10)
		for i := n; i < n+10; i++ {
			got := found(s, store.KeyQuery{Topic: "T", Key: fmt.Sprintf("k%d", i)})
			assert.Equal(t, len(got), 1, "k%d, put after the damage, is found n times", i)
		}
	})
}

// findsNothingFalse asks for every key: a record is found by a key it has, or not at all.
func findsNothingFalse(t *testing.T, s *store.Store, n int) {
	t.Helper()
	for i := range n {
		key := fmt.Sprintf("k%d", i)
		result := s.Query(store.KeyQuery{Topic: "T", Key: key, MaxNum: 64, End: math.MaxInt64})
		for _, r := range result.Records {
			v, err := message.ParseVerify(r.Bytes)
			require.NoError(t, err)
			keys := message.PropertyIndexKeys(v.Properties)
			assert.Equal(t, string(keys.Keys), fmt.Sprintf("k%d shared%d", i, i/3), "%s finds", key)
		}
		assert.AtMost(t, len(result.Records), 1, "%s finds n records", key)
		result.Release()
	}
}
