package store

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestCachedTimestamp_RepeatsWithoutMappingOrAllocating(t *testing.T) {
	disk := limitMappings(region.NewMemory(), 1000)
	s := opened(t, disk, 1)
	defer s.Close()
	putRounds(t, s, 50, maxBookmarks)
	require.NoError(t, s.TailsStep())
	queues := s.Queues("T")
	scrape := func() {
		for _, q := range queues {
			for offset := range q.Max() {
				s.CachedTimestamp(q, offset)
			}
		}
	}
	scrape()
	mapped := disk.opened.Load()
	assert.Equal(t, testing.AllocsPerRun(3, scrape), 0)
	assert.Equal(t, disk.opened.Load(), mapped)
}

func TestCachedTimestamp_KnowsTheFirstMessageAfterAStart(t *testing.T) {
	disk := region.OS{Root: t.TempDir()}
	s := opened(t, disk, 1)
	putRounds(t, s, 3, 2)
	require.NoError(t, s.Close())
	s = opened(t, disk, 1)
	defer s.Close()
	for _, q := range s.Queues("T") {
		assert.Equal(t, q.bookmarks.Load() != nil, q.last.next > 0, "a queue that the start has read without a mapping")
		got, ok := s.CachedTimestamp(q, 0)
		want, _ := s.StoreTimestamp(q, 0)
		assert.True(t, ok)
		assert.Equal(t, got, want)
	}
}

func TestCachedLogOffset_FollowsItsQueue(t *testing.T) {
	other := Unit{CommitLogOffset: 12345, Size: 100}
	for name, change := range map[string]func(*ConsumeQueue) error{
		"a repair": func(q *ConsumeQueue) error { return q.replace(1, other) },
		"recovery": func(q *ConsumeQueue) error { return q.overwrite(1, other) },
		"retention": func(q *ConsumeQueue) error {
			q.SetMin(2)
			return nil
		},
		"a truncation": func(q *ConsumeQueue) error {
			if err := q.truncate(1); err != nil {
				return err
			}
			return q.put(1, other)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := withTails(t, 1, 3)
			q := s.Queues("T")[0]
			q.CachedLogOffset(1)
			require.NoError(t, change(q))
			got, ok := q.CachedLogOffset(1)
			want, readable := q.Unit(1)
			assert.Equal(t, ok, readable)
			assert.Equal(t, got, want.CommitLogOffset)
		})
	}
}
