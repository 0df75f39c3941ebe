package store

import (
	"errors"
	"math"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// The index leaves the last space to internal records and catches up later.
func TestIndex_FullDisk_LeavesTheReserve(t *testing.T) {
	t.Parallel()
	opts, disk := onSmallDisk(64 << 20)
	opts.MaxMessageSize = 16 << 10
	opts.Retention.WarnRatio, opts.Retention.ForceEnabled, opts.Retention.IntervalMs = 1e-9, false, 20
	s := started(t, opts)
	await.Until(t, "the disk is full", func() bool { return s.Stats().DiskFull != "" })

	rec := message.Record{
		Topic: "T", Body: []byte("due"), Properties: message.PropertyAppend(nil, message.PropertyKeys, "k"), Internal: true,
	}
	res, _ := s.Put(&rec, nil)
	require.True(t, res.OK(), res)
	found := func() int {
		result := s.Query(KeyQuery{Topic: "T", Key: "k", MaxNum: 1, End: math.MaxInt64})
		defer result.Release()
		return len(result.Records)
	}
	n := found()
	assert.True(t, n == 0 && errors.Is(s.Stats().IndexError, region.ErrNoSpace), "found %d, %v", n, s.Stats().IndexError)
	files, err := disk.List(IndexDir)
	assert.True(t, err == nil && len(files) == 0, "the index took space: %v, %v", files, err)
	disk.SetLimit(math.MaxInt64)
	await.Until(t, "it is found", func() bool { return found() == 1 })
	assert.NoError(t, s.Stats().IndexError)
}

// TestIndex_FullDisk_InTheMiddleOfARecord finds no room for the second file between the keys of
// one record, several times: each key is there once in the end.
func TestIndex_FullDisk_InTheMiddleOfARecord(t *testing.T) {
	t.Parallel()
	opts := quietOptions("")
	opts.Memory, opts.MaxHashSlotNum, opts.MaxIndexNum = region.NewMemory(), 4, 5
	s := require.Value(Open(opts))(t)
	full := false
	s.index.full = func() bool { return full }
	rec := message.Record{Topic: "T", Body: []byte("x"), Properties: message.PropertyAppend(nil, message.PropertyKeys, "a b c d e f")}
	res, _ := s.PutBatch([]message.Record{rec, rec, rec}, nil)
	require.True(t, res.OK(), res)
	full = true
	s.index.build(s.published.Load, nil)
	for range 20 {
		full = false
		// One file at a time.
		s.index.full = func() bool { defer func() { full = true }(); return full }
		s.index.build(s.published.Load, nil)
	}
	err := s.index.err()
	require.True(t, err == nil && s.indexBehind() == 0, "%v, %d bytes behind", err, s.indexBehind())
	count := make(map[int64]int)
	for _, f := range s.index.files {
		for n := uint32(1); n < f.head.next; n++ {
			count[f.unit(n).offset()]++
		}
	}
	assert.Equal(t, len(count), 3, "records")
	for at, n := range count {
		assert.Equal(t, n, 6, "the record at %d: units", at)
	}
	require.NoError(t, s.Close())
}
