package changes

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// A trial has a large table, and a small one whose rows are saved at once.
type trial struct {
	*rig.Rig
	*Service
	applied []string // the rows of the small table
	flushes atomic.Int64
}

func started(r *rig.Rig, role string) *trial {
	s := &trial{Rig: r, Service: New(Options{
		Store: r.Store, Unsaved: new(Unsaved), Config: r.Config, Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Standby: role == "slave",
		Alone: func() bool { return role == "alone" }, Size: func() int { return 0 }, TimeoutMs: func() int64 { return 0 },
		Snapshot: func(at int64) error { return r.Config.Save("large", at) },
		Put: func(rec *message.Record, done store.Completion) (store.PutResult, bool, error) {
			return r.Appender.Put(rec, appender.FromScheduler, done)
		},
	})}
	Add(s.Service, change.Topic, Kind[int]{Snapshot: true, Flush: func() error {
		s.flushes.Add(1)
		return nil
	}})
	Add(s.Service, change.Mode, Kind[int]{All: func() map[string]int { return nil }, Set: func(rows map[string]*int) error {
		s.applied = slices.AppendSeq(s.applied, maps.Keys(rows))
		return s.opts.Unsaved.Dir(r.Config).Save("small", rows)
	}})
	s.Recover(0, true)
	s.Start()
	r.Cleanup(func() { require.NoError(r, s.Close()) })
	return s
}

var edit = change.Made{Kind: change.Topic, Name: "T", Row: 1}

// A start applies the records that the snapshots lack, and would overwrite a later change that only the file has.
func TestAppend_ATableThatShrinksIsLoggedUntilTheNextSnapshot(t *testing.T) {
	s := started(rig.New(t), "alone")
	s.Step("a small table is saved at once", func(t *testing.T) {
		require.True(t, s.Append(smallTable, edit))
	})
	s.Step("a large table is logged", func(t *testing.T) {
		require.False(t, s.Append(smallTable+1, edit))
	})
	s.Step("a table that has shrunk is still logged", func(t *testing.T) {
		require.False(t, s.Append(smallTable, edit))
	})
	s.Step("after a snapshot it is saved at once again", func(t *testing.T) {
		require.NoError(t, s.Save())
		require.True(t, s.Append(smallTable, edit))
	})
	s.Step("after Close a change is saved and not logged", func(t *testing.T) {
		s.Share(edit)
		require.NoError(t, s.Close())
		require.True(t, s.Append(smallTable+1, edit))
		require.Equal(t, s.Version(), 1)
		require.Equal(t, s.queue().Max(), 2)
	})
}

func TestRefusedChange_IsSavedAndOnlyFailsWithReplicas(t *testing.T) {
	for _, role := range []string{"alone", "master"} {
		t.Run(role, func(t *testing.T) {
			s := started(rig.New(t), role)
			failsOnAMaster := func(t *testing.T, err error, code string) {
				t.Helper()
				if role == "master" {
					require.ErrorContains(t, err, code)
				} else {
					require.NoError(t, err)
				}
			}
			s.Step("a request's own error is returned", func(t *testing.T) {
				require.EqualError(t, s.Do(func() error { return rig.ErrFailed }), rig.Failed)
			})
			s.Store.Seal(rig.ErrFailed)
			s.Step("only a broker without replicas can confirm", func(t *testing.T) {
				require.Equal(t, s.Confirmable() == nil, role == "alone")
			})
			s.Step("a change that must be logged fails with replicas", func(t *testing.T) {
				save, err := s.Require(smallTable+1, edit)
				failsOnAMaster(t, err, "code 14")
				require.Equal(t, save, role == "alone", "the caller must save the table")
			})
			s.Step("a request without a change fails with replicas", func(t *testing.T) {
				failsOnAMaster(t, s.Do(func() error { return nil }), "code 12")
			})
			s.Step("a change that the log refuses is saved in the snapshot", func(t *testing.T) {
				failsOnAMaster(t, s.Do(func() error {
					require.True(t, s.Append(smallTable+1, edit))
					s.Store.Seal(nil)
					return nil
				}), "code 12")
				require.NoError(t, s.Config.Load("large", new(int64)))
				require.Equal(t, s.Version(), 2, "slaves need a copy")
			})
		})
	}
}

func TestSlave_AsksForACopyAfterWhatItCannotApply(t *testing.T) {
	s := started(rig.New(t), "slave")
	for _, body := range []string{"damaged", "{", `[{"kind":"mode","row":"text"}]`, `[{"kind":"newer"},{"kind":"mode","name":"a","row":1}]`} {
		rec := require.Value(change.Record(0, nil))(t)
		rec.Body = []byte(body)
		s.Store.Put(rec, nil)
	}
	s.Damage(s.At(0), false)
	s.Disk.Full.Store(true)
	s.CatchUp()
	s.Step("each corrupt or malformed record is a gap", func(t *testing.T) {
		require.Equal(t, s.Gaps(), 3)
	})
	s.Step("a failed save is reported and covers no record", func(t *testing.T) {
		require.ErrorContains(t, s.Save(), rig.Failed)
		require.ErrorContains(t, s.Err(), rig.Failed)
		require.Equal(t, s.done, 0, "a start must apply the record again")
		require.Equal(t, s.covered.Load(), 0, "the offset that snapshots cover")
		require.ErrorContains(t, s.opts.Unsaved.Dir(s.Config).Save("of a request", 1), rig.Failed)
	})
	s.Step("the save is retried until the disk has room", func(t *testing.T) {
		await.Until(t, "more attempts", func() bool {
			s.Advance(minDelayMs)
			return s.flushes.Load() > 8
		})
		s.Disk.Full.Store(false)
		await.Until(t, "the next attempt", func() bool {
			s.Advance(minDelayMs)
			return s.Err() == nil
		})
		require.NoError(t, s.Config.Load("small", new(map[string]int)))
	})

	s.Step("a malformed copy is rejected", func(t *testing.T) {
		require.ErrorContains(t, s.Import([]byte("{")), "JSON")
		require.ErrorContains(t, s.ImportKind(change.Mode, []byte("{")), "JSON")
		require.ErrorContains(t, s.Import([]byte(`{"kinds":{"mode":{"b":"text"}}}`)), "cannot unmarshal")
	})
	s.Step("a copy skips unknown kinds and rows with a later record", func(t *testing.T) {
		require.NoError(t, s.Import([]byte(`{"kinds":{"newer":{},"mode":{"a":0,"b":2}}}`)))
		require.EqualSlices(t, s.applied, []string{"a", "b"})
	})
	s.Step("only a copy that includes the last record replaces a table", func(t *testing.T) {
		failing := func() error { return rig.ErrFailed }
		require.NoError(t, rig.Err(s.Replace(s.LastEnd()-1, []string{change.Mode}, failing)))
		require.EqualError(t, rig.Err(s.Replace(s.LastEnd(), []string{change.Mode}, failing)), rig.Failed)
	})
}

func TestRecover_DistrustsOffsetsBeyondACutLog(t *testing.T) {
	r := rig.New(t)
	r.Step("a saved offset beyond the log skips no record", func(t *testing.T) {
		require.NoError(t, r.Config.Save(doneFileName, doneFile{1000}))
		started(r, "master").Share(change.Made{Kind: change.Mode, Name: "a", Row: 1})
		require.EqualSlices(t, started(r, "master").applied, []string{"a"})
	})
	s := New(started(r, "master").opts)
	r.Step("a snapshot's offset is lowered to the log's end", func(t *testing.T) {
		s.Recover(1e6, true)
		require.Equal(t, s.covered.Load(), r.Store.LogEnd())
		require.Equal(t, s.edits, 1) // the snapshots must name the new offset
	})
	r.Step("the delay of a snapshot grows with the table, within bounds", func(t *testing.T) {
		for rows, delayMs := range map[int]int64{0: 1000, 5000: 5000, 1e6: 120_000} {
			s.opts.Size = func() int { return rows }
			require.Equal(t, s.delayMs(), delayMs, "%d rows", rows)
		}
	})
}

func TestSeals_BindARowToItsName(t *testing.T) {
	seals := new(Seals)
	sealed := require.Value(seals.Close("secret", "ann", []byte("row")))(t)
	t.Run("any of the secrets opens a row", func(t *testing.T) {
		require.Equal(t, string(require.Value(seals.Open([]string{"newer", "secret"}, "ann", sealed))(t)), "row")
	})
	t.Run("another name does not open it", func(t *testing.T) {
		require.ErrorContains(t, rig.Err(seals.Open([]string{"secret"}, "bob", sealed)), "no super user")
	})
	t.Run("another broker group does not open it", func(t *testing.T) {
		require.ErrorContains(t, rig.Err((&Seals{Group: "other"}).Open([]string{"secret"}, "ann", sealed)), "no super user")
	})
}

// hear stores the record of a master's change.
func (s *trial) hear(kind, name string) {
	s.Store.Put(require.Value(change.Record(0, []change.Made{{Kind: kind, Name: name, Row: 1}}))(s), nil)
}

func TestSlave_RepeatsNoChangeAfterAKill(t *testing.T) {
	s := started(rig.New(t), "slave")
	s.hear(change.Mode, "a")
	s.hear(change.Topic, "T")
	s.Step("an export covers no record that is not applied yet", func(t *testing.T) {
		require.Contains(t, string(require.Value(s.Export())(t)), `"logOffset":0,`)
	})
	s.Step("a restart applies only the new records", func(t *testing.T) {
		s.CatchUp()
		s.hear(change.Mode, "b")
		require.EqualSlices(t, started(s.Rig, "slave").applied, []string{"b"})
	})
	s.Step("a slave logs nothing", func(t *testing.T) {
		s.Share(edit)
		require.False(t, s.Append(0, edit))
		require.Equal(t, s.queue().Max(), 3)
	})
	s.Step("a slave waits for no replica", func(t *testing.T) {
		s.Store.Seal(rig.ErrFailed)
		require.NoError(t, s.Do(s.Save))
	})
}

func TestCopy_StandsInForEarlierRecordsUntilTheMasterChanges(t *testing.T) {
	s := started(rig.New(t), "slave")
	s.Step("records that a copy covers are skipped until Uncover", func(t *testing.T) {
		s.hear(change.Mode, "copied")
		require.NoError(t, s.Import(fmt.Appendf(nil, `{"logOffset":%d,"kinds":{"mode":{},%q:{}}}`, s.Store.LogEnd(), change.Topic)))
		s.hear(change.Mode, "a")
		require.True(t, require.Value(s.Replace(1e6, []string{change.Mode}, func() error { return nil }))(t))
		s.hear(change.Mode, "replaced")
		s.Uncover()
		s.hear(change.Mode, "b")
		require.NoError(t, s.ImportKind(change.Mode, []byte(`{"c":1}`)))
		require.EqualSlices(t, s.applied, []string{"a", "b", "c"})
	})
	s.Step("a failed copy and a record of another kind cover nothing", func(t *testing.T) {
		require.ErrorContains(t, s.Import([]byte(`{"logOffset":9999,"kinds":{"mode":{"x":"text"}}}`)), "cannot unmarshal")
		require.ErrorContains(t, rig.Err(s.Replace(9999, []string{change.Mode}, func() error { return rig.ErrFailed })), rig.Failed)
		s.hear(change.Mode, "d") // a failed copy covers nothing
		s.hear(change.Topic, "e")
		s.CatchUp()
		require.NoError(t, s.Import([]byte(`{"kinds":{"mode":{"e":1}}}`))) // the later record is of another kind
		require.EqualSlices(t, s.applied, []string{"a", "b", "c", "d", "e"})
	})
}

func TestSave_CoversNoRequestThatIsStillRunning(t *testing.T) {
	s := started(rig.New(t), "master")
	require.NoError(t, s.Do(func() error {
		s.Share(change.Made{Kind: change.Mode, Name: "a", Row: 1})
		return s.Do(s.Save)
	}))
	s.Step("the log stays pinned at the request's record", func(t *testing.T) {
		require.Equal(t, rig.PinOf(s.Pin()), rig.Pin{Offset: 0, Held: true})
	})
	s.Step("a restart does not apply the record again", func(t *testing.T) {
		require.Len(t, started(s.Rig, "master").applied, 0)
	})
	s.Step("a later save releases the pin", func(t *testing.T) {
		s.WhileSaved(func() { require.Equal(t, rig.PinOf(s.Pin()), rig.Pin{Offset: 0, Held: false}) })
	})
}

// The router recovers from a panic, so the broker goes on running.
func TestSettled_PassesARequestThatPanicked(t *testing.T) {
	s := started(rig.New(t), "master")
	func() {
		defer func() { require.Equal(t, recover(), any("bug")) }()
		_ = s.Do(func() error { panic("bug") })
	}()
	s.Share(change.Made{Kind: change.Mode, Name: "a", Row: 1})
	require.Equal(t, s.Settled(), s.Store.LogEnd())
}

func TestLoggedAfter_CountsOnlyNewerRecordsOfTheGivenKinds(t *testing.T) {
	s := started(rig.New(t), "master")
	before := s.Settled()
	s.Share(change.Made{Kind: change.Mode, Name: "a", Row: 1})
	require.True(t, s.LoggedAfter(before, []string{change.Mode}))
	require.True(t, !s.LoggedAfter(before, nil))
	require.True(t, !s.LoggedAfter(s.Settled(), []string{change.Mode}))
}

func TestUnsaved_NeverOverwritesALaterFile(t *testing.T) {
	r, u, got := rig.New(t), new(Unsaved), ""
	r.Step("a flush reports each file that it cannot save", func(t *testing.T) {
		r.Disk.Full.Store(true)
		require.NoError(t, u.during(func() error { return u.Dir(r.Config).Save("small", "old") }))
		require.NoError(t, u.during(func() error { return u.Dir(r.Config).Save("other", "old") }))
		err := u.flush()
		require.Error(t, err)
		require.Equal(t, strings.Count(err.Error(), rig.Failed), 2, err)
	})
	r.Step("a later save replaces the pending one", func(t *testing.T) {
		r.Disk.Full.Store(false)
		require.NoError(t, errors.Join(u.Dir(r.Config).Save("small", "new"), u.flush(), r.Config.Load("small", &got)))
		require.Equal(t, got, "new")
	})
}

func TestSlave_AppliesTheLastChangesAtAPromotionAndAtAStop(t *testing.T) {
	for name, end := range map[string]func(*Service) error{"promotion": (*Service).Promote, "stop": (*Service).Close} {
		t.Run(name, func(t *testing.T) {
			s := started(rig.New(t), "slave")
			s.hear(change.Mode, "a")
			require.False(t, require.Value(s.Replace(0, []string{change.Topic, change.Mode}, nil))(t))
			s.hear(change.Mode, "b")
			require.NoError(t, end(s.Service))
			require.EqualSlices(t, s.applied, []string{"a", "b"})
		})
	}
}
