package storeimport

import (
	"os"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/store"
)

func wantRefusal(t *testing.T, opts Options, words string) {
	t.Helper()
	_, err := Run(t.Context(), opts)
	assert.ErrorContains(t, err, words)
}

// RocketMQ 5.5.1 kept only the lite topics in RocksDB, and the topic that it wrote last was deleted.
func TestCopies_SelectiveDoubleWrite(t *testing.T) {
	opts := options(t, recorded(t, "rocksdb-selective"))
	mustImport(t, opts)
	s := mustOpen(t, opts.To)
	wantBounds(t, s, "orders", 0, 200)
	wantBounds(t, s, "chat", 0, 3)
	wantBounds(t, s, "%LMQ%$chat$user-7", 0, 3)
}

func TestCopies_EachQueueComesFromItsLongerCopy(t *testing.T) {
	for _, lost := range []string{"Orders/0/" + numberedName(2000), "Orders/0" + firstLogFile, "Orders"} {
		t.Run(lost, func(t *testing.T) {
			opts := options(t, recorded(t, "rocksdb-and-files"))
			require.NoError(t, os.RemoveAll(opts.From+"/consumequeue/"+lost))
			mustImport(t, opts)
			s := mustOpen(t, opts.To)
			wantBounds(t, s, "Orders", 0, 140)
			wantBounds(t, s, "Again", 0, 1)
		})
	}
}

func TestCopies_OldLightFilesHideNoQueueOfRocksDB(t *testing.T) {
	opts := options(t, recorded(t, "rocksdb-and-files"))
	_, unit := unitEntry(0)
	put(t, opts.From+"/consumequeue/%LMQ%early/0"+firstLogFile, string(unit[:store.UnitSize])+strings.Repeat("\x00", 1980))
	assert.Equal(t, mustImport(t, opts).LightQueues, 5, "light queues")
}

func TestCopies_AQueueThatOnlyTheOlderCopyHasStopsTheImport(t *testing.T) {
	opts := options(t, recorded(t, "rocksdb-selective"))
	require.NoError(t, os.RemoveAll(opts.From+"/consumequeue/chat"))
	wantRefusal(t, opts, "queue 0 of orders")
	opts.AcceptDamage = true
	mustImport(t, opts)
	wantBounds(t, mustOpen(t, opts.To), "orders", 0, 200)
}

func TestCopies_EachTableComesFromItsNewestCopy(t *testing.T) {
	const old, newest = `{"dataVersion":{"timestamp":1},`, `{"dataVersion":{"timestamp":99999999999999},`
	for _, name := range []string{"rocksdb", "rocksdb-v2", "rocksdb-single"} {
		t.Run(name, func(t *testing.T) {
			from := recorded(t, name)
			whole := mustImport(t, options(t, from))
			want := func(topics, groups, offsets int64) {
				t.Helper()
				if r := mustImport(t, options(t, from)); r.Topics != topics || r.Groups != groups || r.Offsets != offsets {
					t.Errorf("%d topics, %d groups and %d offsets, want %d, %d and %d", r.Topics, r.Groups, r.Offsets, topics, groups, offsets)
				}
			}
			put(t, from+"/"+offsetsFile, old+`"offsetTable":{"Orders@G":{0:1}}}`)
			want(whole.Topics, whole.Groups, whole.Offsets)
			put(t, from+"/"+groupsFile, newest+`"subscriptionGroupTable":{"G":{"groupName":"G"}}}`)
			wantRefusal(t, options(t, from), "cannot tell which consumer offsets are current")
			put(t, from+"/"+offsetsFile, newest+`"offsetTable":{"Orders@G":{0:1}}}`)
			want(whole.Topics, 1, 1)
			put(t, from+"/"+topicsFile, newest)
			wantRefusal(t, options(t, from), "cannot tell whether "+topicsFile)
		})
	}
}
