package offline_test

import (
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/offline"
	"github.com/wheelmq/wheelmq/store/region"
)

// Units that were in memory at a kill are no finding, and the flushed log that holds their records was durable.
func TestCheck_AfterAKillWithUnitsInMemory(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		require.NoError(t, err)
	}
	opts := options("")
	opts.Memory, opts.MappedFiles = region.NewMemory(), 1 // no queue is direct
	s, err := store.Open(opts)
	must(err)
	defer s.Close()
	var last store.PutResult
	for range 3 {
		last, _ = s.Put(&message.Record{Topic: "T", Body: []byte("x")}, nil)
	}
	must(s.Flush())
	must(opts.Memory.WriteFile("config/topics.json", []byte(`{"topicConfigTable":{"T":{"perm":6}}}`)))
	must(opts.Memory.WriteFile("config/consumerOffset.json", []byte(`{"offsetTable":{"T@g":{0:3}}}`)))
	killed := opts.Memory.Killed()
	findings := func() []offline.Finding {
		d, err := offline.Open(killed)
		must(err)
		defer d.Close()
		r, err := d.Check(nil)
		must(err)
		return r.Findings
	}
	isDamage := func(f offline.Finding) bool { return f.Damage }
	assert.Len(t, findings(), 0, "after the kill")
	log, err := killed.Open(logFile(0), 0)
	must(err)
	clear(log.Bytes()[last.CommitLogOffset:])
	found := findings()
	assert.True(t, slices.ContainsFunc(found, isDamage), "without the last record: %+v", found)
}
