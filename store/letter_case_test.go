package store_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// caseless makes a tree ignore the case of the names below consumequeue, as a Mac's disk does. With lower it also lists
// them in small letters, as some NTFS drivers do.
type caseless struct {
	region.FS
	lower bool
}

func (c caseless) resolve(name string) string {
	parts := strings.Split(name, "/")
	if parts[0] != store.ConsumeQueueDir || len(parts) == 1 {
		return name
	}
	if c.lower {
		return strings.ToLower(name)
	}
	entries, _ := c.FS.List(parts[0]) // the call with the result reports the error
	for _, e := range entries {
		if strings.EqualFold(e.Name, parts[1]) {
			parts[1] = e.Name
		}
	}
	return path.Join(parts...)
}

func (c caseless) Open(name string, size int) (region.Region, error) {
	return c.FS.Open(c.resolve(name), size)
}
func (c caseless) List(dir string) ([]region.Entry, error) { return c.FS.List(c.resolve(dir)) }
func (c caseless) Remove(name string) error                { return c.FS.Remove(c.resolve(name)) }
func (c caseless) SyncDir(dir string) error                { return c.FS.SyncDir(c.resolve(dir)) }

func caselessOptions(dir string, lower bool) store.Options {
	opts := options(dir)
	opts.Wrap = func(tree region.FS) region.FS { return caseless{tree, lower} }
	return opts
}

func putThree(t *testing.T, s *store.Store, topic string, queueID int32) {
	t.Helper()
	for i := range 3 {
		rec := record(0)
		rec.Topic, rec.QueueID, rec.Body = topic, queueID, fmt.Append(nil, topic, i)
		putOK(t, s, rec)
	}
}

// wantThree checks that the store holds what putThree put into the topics, and nothing else.
func wantThree(t *testing.T, s *store.Store, topics ...string) {
	t.Helper()
	var got, want []string
	for _, topic := range s.QueueTopics() {
		for _, q := range s.Queues(topic) {
			for at := q.Min(); at < q.Max(); at++ {
				u, _ := q.Unit(at)
				v, slice, err := s.Read(u.CommitLogOffset, u.Size)
				require.NoError(t, err)
				got = append(got, topic+": "+string(v.Body))
				slice.Release()
			}
		}
	}
	for _, topic := range slices.Sorted(slices.Values(topics)) {
		for i := range 3 {
			want = append(want, fmt.Sprint(topic, ": ", topic, i))
		}
	}
	require.EqualSlices(t, got, want, "the queues hold")
}

func TestLetterCase_TopicsStayApart(t *testing.T) {
	t.Parallel()
	long := "%RETRY%" + strings.Repeat("G", 248)
	topics := []string{"Orders", "orders", "ORDERS", "%DLQ%billing", "%DLQ%Billing", long, strings.Replace(long, "GG", "Gg", 1)}
	for _, lower := range []bool{false, true} {
		opts := caselessOptions(t.TempDir(), lower)
		s := mustOpen(t, opts)
		for _, topic := range topics {
			putThree(t, s, topic, 0)
		}
		wantThree(t, s, topics...)
		s = reopen(t, s, opts)
		wantThree(t, s, topics...)
		require.NoError(t, s.DeleteTopic("Orders"))
		s = reopen(t, s, opts)
		wantThree(t, s, topics[1:]...)
		putThree(t, s, "Orders", 0)
		s = reopen(t, s, options(opts.Dir)) // the store has moved to a disk where case matters
		wantThree(t, s, topics...)
	}
}

func TestLetterCase_LayoutIsRocketMQsWithoutACollision(t *testing.T) {
	t.Parallel()
	opts := caselessOptions(t.TempDir(), false)
	s := mustOpen(t, opts)
	putThree(t, s, "orders", 0)
	require.NoError(t, s.DeleteTopic("orders"))
	putThree(t, s, "Orders", 0)
	mustClose(t, s)
	got, _ := fs.Glob(os.DirFS(opts.Dir), "consumequeue/*/*")
	assert.EqualSlices(t, got, []string{"consumequeue/Orders/0"}, "directories")
}

// A copy, a restored backup or a seed merges the directories of a store that comes from a disk where case matters.
func TestLetterCase_MergedDirectoriesAreSeparated(t *testing.T) {
	t.Parallel()
	for _, queueID := range []int32{0, 1} {
		dir := t.TempDir()
		s := mustOpen(t, options(dir))
		putThree(t, s, "Orders", 0)
		putThree(t, s, "orders", queueID)
		mustClose(t, s)
		from, _ := filepath.Glob(filepath.Join(dir, "consumequeue", "orders", "*"))
		to := filepath.Join(dir, "consumequeue", "Orders", filepath.Base(from[0]))
		if filepath.Base(from[0]) != fmt.Sprint(queueID) || len(from) > 1 {
			t.Skip("this disk ignores case itself")
		}
		remove(t, filepath.Dir(to), filepath.Base(to))
		require.NoError(t, os.Rename(from[0], to))
		remove(t, dir, "consumequeue/orders")

		wantThree(t, keepOpen(t, caselessOptions(dir, false)), "Orders", "orders")
	}
}

func TestTopics_MayHaveNamesThatWindowsForbids(t *testing.T) {
	t.Parallel()
	topics := []string{"a|b", "CON", "con", "aux", "NUL", "COM1", "%RETRY%a|b"}
	opts := options(t.TempDir())
	s := mustOpen(t, opts)
	for _, topic := range topics {
		putThree(t, s, topic, 0)
	}
	s = reopen(t, s, opts)
	wantThree(t, s, topics...)
	require.NoError(t, errors.Join(s.DeleteTopic("a|b"), s.DeleteTopic("CON")))
	wantThree(t, reopen(t, s, opts), topics[2:]...)
}
