package storeimport

import (
	"os"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/rocksdb"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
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
	fixture.Write(t, opts.From+"/consumequeue/%LMQ%early/0"+firstLogFile, string(unit[:store.UnitSize])+strings.Repeat("\x00", 1980))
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
			fixture.Write(t, from+"/"+offsetsFile, old+`"offsetTable":{"Orders@G":{0:1}}}`)
			want(whole.Topics, whole.Groups, whole.Offsets)
			fixture.Write(t, from+"/"+groupsFile, newest+`"subscriptionGroupTable":{"G":{"groupName":"G"}}}`)
			wantRefusal(t, options(t, from), "cannot tell which consumer offsets are current")
			fixture.Write(t, from+"/"+offsetsFile, newest+`"offsetTable":{"Orders@G":{0:1}}}`)
			want(whole.Topics, 1, 1)
			fixture.Write(t, from+"/"+topicsFile, newest)
			wantRefusal(t, options(t, from), "cannot tell whether "+topicsFile)
		})
	}
}

func TestCopies_OffsetsThatAreFurtherOnCountUnlessTheyAreOlder(t *testing.T) {
	at := func(changedAt, offset int64) *tableCopy {
		return &tableCopy{usedAt: changedAt, file: &tableFile{OffsetTable: map[string]map[int32]int64{"T@G": {0: offset}}}}
	}
	chosen := at(2, 5)
	for rival, refused := range map[*tableCopy]bool{at(1, 6): false, at(2, 6): true, at(3, 6): true, at(2, 5): false} {
		assert.Equal(t, checkOffsets(chosen, []*tableCopy{chosen, rival}) != nil, refused, rival.usedAt, rival.file)
	}
}

func TestCopies_OnlyTheNewerOneSaysWhatIsDeleted(t *testing.T) {
	type queues = map[queue]reach
	a, b := queue{"a", 0}, queue{"b", 0}
	for name, c := range map[string]struct {
		filed, stored queues
		light, notes  int  // if they are light queues
		refused       bool // if they are ordinary ones
	}{
		"equal":             {queues{a: {last: 9}}, queues{a: {last: 9}}, 0, 0, false},
		"RocksDB leads":     {queues{a: {last: 8}}, queues{a: {last: 9}}, 1, 0, false},
		"RocksDB has more":  {queues{a: {last: 9}}, queues{a: {last: 9}, b: {}}, 2, 0, false},
		"each has its own":  {queues{a: {last: 8}}, queues{b: {last: 9}}, 2, 0, true},
		"the files lead":    {queues{a: {last: 9}}, queues{b: {last: 5}}, 0, 1, true},
		"RocksDB's expired": {queues{a: {last: 9}}, queues{b: {last: 4}}, 0, 0, false},
	} {
		j := job{logMin: 5}
		j.chooseLight(&queueCopies{ordinary: queues{a: {}}, light: c.filed}, &queueCopies{light: c.stored})
		assert.Equal(t, len(j.light), c.light, name)
		assert.Len(t, j.report.Notes, c.notes, name)
		assert.Equal(t, j.dropDeleted(c.filed, c.stored) != nil, c.refused, name)
	}
	assert.True(t, isSystemTopic(message.TopicSchedule) && isSystemTopic(message.TopicTransHalf), "they have no row")
	var j job
	j.chooseLight(&queueCopies{light: queues{a: {}}}, &queueCopies{ordinary: queues{a: {}}, light: queues{b: {end: 3}}})
	assert.DeepEqual(t, j.light, map[string]store.LightBounds{"b": {Max: 3}}, "the files were given up")
	assert.Len(t, j.report.Notes, 1)
	j.chooseLight(&queueCopies{light: queues{b: {end: 1}}}, &queueCopies{light: queues{b: {end: 4, last: 1}}})
	assert.Equal(t, j.light["b"].Max, 4, "the end in the newer copy")
}

func TestCopies_OffsetsOfSeveralQueuesAndFiles(t *testing.T) {
	const row, zeros = v2Offsets + v2RowKind + "\x00\x01G\x01\x00\x01T\x01\x00\x00\x00", "\x00\x00\x00\x00\x00\x00\x00"
	j := newJob(t.Context(), options(t, t.TempDir()))
	require.NoError(t, rocksdb.Write(region.OS{Root: j.From}, v2Dir, map[string]string{row + "\x00": zeros + "\x07", row + "\x02": zeros + "\x09"}))
	fixture.Write(t, j.From+"/"+offsetsFile, `{"offsetTable":{"T@G":{2:9}}}`) // an export
	require.NoError(t, inTurn(j.findTables, j.convertTables))
	assert.Contains(t, contents(t, j.to.Root)[offsetsFile], `"T@G":{"0":7,"2":9}`)
	assert.Equal(t, contents(t, j.to.Root)[lightOffsetsFile], "")
	fixture.Write(t, j.From+"/"+lightOffsetsFile+".bak", `{"dataVersion":{"timestamp":1}}`)
	require.NoError(t, j.findTables())
	assert.Equal(t, j.tables[offsetTable].place, lightOffsetsFile+".bak")
}

// RocketMQ 5.3.0 writes no dataVersion to RocksDB.
func TestCopies_TablesWithoutVersionsFollowTheQueues(t *testing.T) {
	for name, c := range map[string]struct{ store, removed, want string }{
		"switched to RocksDB": {"rocksdb", "", offsetsDir},
		"switched back":       {"rocksdb-and-files", separateQueuesDir, offsetsFile},
		"both are current":    {"rocksdb-and-files", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			j := newJob(t.Context(), options(t, recorded(t, c.store)))
			for _, dir := range strings.Fields("config " + c.removed) {
				require.NoError(t, os.RemoveAll(j.From+"/"+dir))
			}
			require.NoError(t, rocksdb.Write(region.OS{Root: j.From}, offsetsDir, map[string]string{"Orders@G": `{"offsetTable":{0:90}}`}))
			fixture.Write(t, j.From+"/"+offsetsFile, `{"dataVersion":{"timestamp":1000},"offsetTable":{"Orders@G":{0:10}}}`)
			if c.want == "" {
				assert.ErrorContains(t, j.findTables(), "cannot tell which consumer offsets are current")
				return
			}
			require.NoError(t, j.findTables())
			assert.Equal(t, j.tables[offsetTable].place, c.want)
		})
	}
}
