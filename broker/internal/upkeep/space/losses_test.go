package space

import (
	"encoding/json"
	"testing"

	"github.com/wheelmq/wheelmq/internal/model/diskuse"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func open(r *rig.Rig, standby bool) *Service {
	s := New(Options{
		Store: r.Store, Config: r.Config, Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		Standby: func() bool { return standby }, MayHaveLeft: func(string, string) bool { return false },
	})
	r.Cleanup(func() { assert.NoError(r, s.Close()) })
	return s
}

// withLosses returns a Service whose groups G and H have each lost five messages of T.
func withLosses(r *rig.Rig, standby bool) *Service {
	var rows []row
	for _, group := range []string{"G", "H"} {
		rows = append(rows, row{Loss: diskuse.Loss{Group: group, Topic: "T", Messages: 5, AtMs: r.Clock.NowMillis()}, Total: 5, Below: 100})
	}
	s := open(r, standby)
	require.NoError(r, s.Import(require.Value(json.Marshal(rows))(r)))
	return s
}

func TestLosses_AreReportedForADay_AlsoAfterAKill(t *testing.T) {
	t.Parallel()
	r := rig.New(t)
	withLosses(r, false)
	restarted := open(r, false)
	r.Advance(noticeMs - 1)
	assert.Len(t, restarted.Findings(), 2)
	r.Advance(1)
	assert.Len(t, restarted.Findings(), 0)
}

func TestAccept_EndsOneGroupsReport_AndKeepsItsCount(t *testing.T) {
	t.Parallel()
	s := withLosses(rig.New(t), false)
	assert.Equal(t, s.Accept("G"), 5)
	assert.Len(t, s.Losses("G"), 0)
	assert.Len(t, s.Losses("H"), 1)
	require.Len(t, s.list(), 2)
	for _, kept := range s.list() {
		assert.True(t, kept.Total == 5 && kept.Below == 100, "a repeated deletion would count again: %+v", kept)
	}
}

func TestSlave_KeepsItsMastersLosses_WithoutReportingThem(t *testing.T) {
	t.Parallel()
	s := withLosses(rig.New(t), true)
	assert.Equal(t, s.Accept("G"), 0)
	assert.Len(t, s.Losses(""), 2)
	assert.Len(t, s.Findings(), 0)
}

func TestGrowth_IgnoresABurst(t *testing.T) {
	t.Parallel()
	s := new(Service)
	var rates []float64
	for i, bytes := range []int64{0, 1, 100, 102, 104} {
		rates = append(rates, s.growth(mark{atMs: int64(i) * stepMs, bytes: bytes * stepMs}))
	}
	assert.EqualSlices(t, rates, []float64{0, 0, 0, 1, 2})
}
