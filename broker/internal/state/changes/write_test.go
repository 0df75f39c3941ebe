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
	r.Cleanup(func() { r.Must(s.Close()) })
	return s
}

var edit = change.Made{Kind: change.Topic, Name: "T", Row: 1}

// A start applies the records that the snapshots lack, and would overwrite a later change that only the file has.
func TestAppend_ATableThatShrinksIsLoggedUntilTheNextSnapshot(t *testing.T) {
	s := started(rig.New(t), "alone")
	s.Is(s.Append(smallTable, edit), true)
	s.Is(s.Append(smallTable+1, edit), false)
	s.Is(s.Append(smallTable, edit), false)
	s.Must(s.Save())
	s.Is(s.Append(smallTable, edit), true)
	s.Share(edit)
	s.Must(s.Close())
	s.Is(s.Append(smallTable+1, edit), true)
	s.Is(s.Version(), 1)
	s.Is(s.queue().Max(), 2)
}

func TestRefusedChange_IsSavedAndOnlyFailsWithReplicas(t *testing.T) {
	for role, want := range map[string]struct{ require, do string }{"alone": {"true <nil>", rig.OK}, "master": {"false code 14", "code 12"}} {
		s := started(rig.New(t), role)
		s.Is(s.Do(func() error { return rig.ErrFailed }), rig.Failed)
		s.Store.Seal(rig.ErrFailed)
		s.Is(s.Confirmable() == nil, role == "alone")
		s.Says(fmt.Sprint(s.Require(smallTable+1, edit)), want.require)
		s.Says(s.Do(func() error { return nil }), want.do)
		s.Says(s.Do(func() error {
			s.Is(s.Append(smallTable+1, edit), true)
			s.Store.Seal(nil)
			return nil
		}), want.do)
		s.Must(s.Config.Load("large", new(int64)))
		s.Is(s.Version(), 2) // slaves need a copy
	}
}

func TestSlave_AsksForACopyAfterWhatItCannotApply(t *testing.T) {
	s := started(rig.New(t), "slave")
	for _, body := range []string{"damaged", "{", `[{"kind":"mode","row":"text"}]`, `[{"kind":"newer"},{"kind":"mode","name":"a","row":1}]`} {
		rec := rig.Made(change.Record(0, nil))
		rec.Body = []byte(body)
		s.Store.Put(rec, nil)
	}
	s.Damage(s.At(0), false)
	s.Disk.Full.Store(true)
	s.CatchUp()
	s.Is(s.Gaps(), 3)
	s.Says(s.Save(), rig.Failed)
	s.Says(s.Err(), rig.Failed)
	s.Is(s.done+s.covered.Load(), 0) // a start would apply the record again
	s.Says(s.opts.Unsaved.Dir(s.Config).Save("of a request", 1), rig.Failed)
	await.Until(t, "more attempts", func() bool {
		s.Advance(minDelayMs)
		return s.flushes.Load() > 8
	})
	s.Disk.Full.Store(false)
	await.Until(t, "the next attempt", func() bool {
		s.Advance(minDelayMs)
		return s.Err() == nil
	})
	s.Must(s.Config.Load("small", new(map[string]int)))

	s.Says(s.Import([]byte("{")), "JSON")
	s.Says(s.ImportKind(change.Mode, []byte("{")), "JSON")
	s.Says(s.Import([]byte(`{"kinds":{"mode":{"b":"text"}}}`)), "cannot unmarshal")
	s.Must(s.Import([]byte(`{"kinds":{"newer":{},"mode":{"a":0,"b":2}}}`)))
	s.Is(s.applied, "[a b]")
	for at, want := range map[int64]string{s.LastEnd() - 1: rig.OK, s.LastEnd(): rig.Failed} {
		s.Is(rig.Err(s.Replace(at, []string{change.Mode}, func() error { return rig.ErrFailed })), want)
	}
}

func TestRecover_DistrustsOffsetsBeyondACutLog(t *testing.T) {
	r := rig.New(t)
	r.Must(r.Config.Save(doneFileName, doneFile{1000}))
	started(r, "master").Share(change.Made{Kind: change.Mode, Name: "a", Row: 1})
	r.Is(started(r, "master").applied, "[a]")
	s := New(started(r, "master").opts)
	s.Recover(1e6, true)
	r.Is(s.covered.Load(), r.Store.LogEnd())
	r.Is(s.edits, 1) // the snapshots must name the new offset
	for rows, delayMs := range map[int]int{0: 1000, 5000: 5000, 1e6: 120_000} {
		s.opts.Size = func() int { return rows }
		r.Is(s.delayMs(), delayMs)
	}
}

func TestSeals_BindARowToItsName(t *testing.T) {
	c, seals := rig.Check(t), new(Seals)
	sealed := rig.Made(seals.Close("secret", "ann", []byte("row")))
	c.Is(string(rig.Made(seals.Open([]string{"newer", "secret"}, "ann", sealed))), "row")
	c.Says(rig.Err(seals.Open([]string{"secret"}, "bob", sealed)), "no super user")
	c.Says(rig.Err((&Seals{Group: "other"}).Open([]string{"secret"}, "ann", sealed)), "no super user")
}

// hear stores the record of a master's change.
func (s *trial) hear(kind, name string) {
	s.Store.Put(rig.Made(change.Record(0, []change.Made{{Kind: kind, Name: name, Row: 1}})), nil)
}

func TestSlave_RepeatsNoChangeAfterAKill(t *testing.T) {
	s := started(rig.New(t), "slave")
	s.hear(change.Mode, "a")
	s.hear(change.Topic, "T")
	s.Says(string(rig.Made(s.Export())), `"logOffset":0,`)
	s.CatchUp()
	s.hear(change.Mode, "b")
	s.Is(started(s.Rig, "slave").applied, "[b]")
	s.Share(edit)
	s.Is(s.Append(0, edit), false)
	s.Is(s.queue().Max(), 3) // a slave logs nothing
	s.Store.Seal(rig.ErrFailed)
	s.Must(s.Do(s.Save)) // and waits for no replica
}

func TestCopy_StandsInForEarlierRecordsUntilTheMasterChanges(t *testing.T) {
	s := started(rig.New(t), "slave")
	s.hear(change.Mode, "copied")
	s.Must(s.Import(fmt.Appendf(nil, `{"logOffset":%d,"kinds":{"mode":{},%q:{}}}`, s.Store.LogEnd(), change.Topic)))
	s.hear(change.Mode, "a")
	s.Is(rig.Made(s.Replace(1e6, []string{change.Mode}, func() error { return nil })), true)
	s.hear(change.Mode, "replaced")
	s.Uncover()
	s.hear(change.Mode, "b")
	s.Must(s.ImportKind(change.Mode, []byte(`{"c":1}`)))
	s.Is(s.applied, "[a b c]")
	s.Says(s.Import([]byte(`{"logOffset":9999,"kinds":{"mode":{"x":"text"}}}`)), "cannot unmarshal")
	s.Says(rig.Err(s.Replace(9999, []string{change.Mode}, func() error { return rig.ErrFailed })), rig.Failed)
	s.hear(change.Mode, "d") // a failed copy covers nothing
	s.hear(change.Topic, "e")
	s.CatchUp()
	s.Must(s.Import([]byte(`{"kinds":{"mode":{"e":1}}}`))) // the later record is of another kind
	s.Is(s.applied, "[a b c d e]")
}

func TestSave_CoversNoRequestThatIsStillRunning(t *testing.T) {
	s := started(rig.New(t), "master")
	s.Must(s.Do(func() error {
		s.Share(change.Made{Kind: change.Mode, Name: "a", Row: 1})
		return s.Do(s.Save)
	}))
	s.Is(fmt.Sprint(s.Pin()), "0 true")
	s.Is(started(s.Rig, "master").applied, "[]")
	s.WhileSaved(func() { s.Is(fmt.Sprint(s.Pin()), "0 false") })
}

func TestUnsaved_NeverOverwritesALaterFile(t *testing.T) {
	r, u, got := rig.New(t), new(Unsaved), ""
	r.Disk.Full.Store(true)
	r.Must(u.during(func() error { return u.Dir(r.Config).Save("small", "old") }))
	r.Must(u.during(func() error { return u.Dir(r.Config).Save("other", "old") }))
	r.Is(strings.Count(fmt.Sprint(u.flush()), rig.Failed), 2)
	r.Disk.Full.Store(false)
	r.Must(errors.Join(u.Dir(r.Config).Save("small", "new"), u.flush(), r.Config.Load("small", &got)))
	r.Is(got, "new")
}

func TestSlave_AppliesTheLastChangesAtAPromotionAndAtAStop(t *testing.T) {
	for _, end := range []func(*Service) error{(*Service).Promote, (*Service).Close} {
		s := started(rig.New(t), "slave")
		s.hear(change.Mode, "a")
		s.Is(rig.Made(s.Replace(0, []string{change.Topic, change.Mode}, nil)), false)
		s.hear(change.Mode, "b")
		s.Must(end(s.Service))
		s.Is(s.applied, "[a b]")
	}
}
