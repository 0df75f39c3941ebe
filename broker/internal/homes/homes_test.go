package homes

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/clusterrig"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// open returns a read-only group, so the rank of b decides where all keys belong.
func open(t *testing.T, ofB any) (*clusterrig.Group, *Service) {
	g := clusterrig.New(rig.New(t))
	g.Answer(remoting.SurveyKeys, ofB)
	return g, New(Options{
		Names: g.Pending.Timers, Transfer: g.Transfer, State: g.State, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks, Log: g.Log,
		Rank: func(string) Rank { return ReadOnly }, Holds: func(string) error { return nil }, HoldsKeys: func(string, uint32) bool { return false },
	})
}

func TestPlace_StoresNothingWhileAnotherGroupMayHoldTheKey(t *testing.T) {
	g, s := open(t, clusterrig.ErrDown)
	stored := 0
	count := func() { stored++ }
	place := func() error { return rig.Err(s.Place(t.Context(), "T", "k", count)) }
	g.Says(place(), "b: no master")
	g.Says(s.Check(), "topic T may fail.*forget b")
	g.Answer(remoting.SurveyKeys, answer{Rank: Draining, Strays: true, Members: []string{"c"}})
	g.Store.Seal(rig.ErrFailed)
	g.Says(place(), rig.Failed)
	g.Says(rig.Err(s.answer(t.Context(), &question{From: "d", Topic: "T", Rank: Writable}, nil)), rig.Failed)
	g.Says(rig.Err(s.forget(t.Context(), &remoting.ForgetGroupRequest{BrokerName: "c"}, nil)), rig.Failed)
	g.Store.Seal(nil)
	g.Says(place(), "c: no master")
	for group, want := range map[string]string{"": "cannot forget", "a": "cannot forget", "c": rig.OK} {
		g.Says(rig.Err(s.forget(t.Context(), &remoting.ForgetGroupRequest{BrokerName: group}, nil)), want)
	}
	g.Answer(remoting.ReleaseKey, rig.ErrFailed)
	g.Says(place(), rig.Failed)
	g.Is(s.Here("T", "k", count) || s.Sole("T", count), false)
	g.Answer(remoting.ReleaseKey, released{Done: true})
	g.Must(place())
	g.Is(s.Check().State, health.Up)

	g.Answer(remoting.ReleaseKey, released{})
	g.Answer(remoting.SurveyKeys, answer{Rank: Writable})
	g.Is(rig.Made(s.Place(t.Context(), "T", "k", count)), "b")
	g.Is(stored, 1)
}

func TestAnswer_DropsAViewThatTheQuestionPutsInDoubt(t *testing.T) {
	for _, c := range []struct {
		from, home string
		stands     bool
	}{{"b", "b", true}, {"b", "a", false}, {"new", "b", false}} {
		g, s := open(t, answer{Rank: Writable})
		v := rig.Made(s.agreed(t.Context(), s.topic("T")))
		rig.Made(s.answer(t.Context(), &question{From: c.from, Topic: "T", Rank: Writable, Homes: []string{c.home}}, nil))
		g.Is(s.under(s.topic("T"), v, func() {}), c.stands)
	}
}

func TestStrays_StayWhileTheyAreHeldOrTheirHomeIsDown(t *testing.T) {
	g, s := open(t, answer{Rank: Writable})
	g.Delay("m", "TIMER_DELAY_SEC=60 WMQ_TIMER_KEY=k")
	g.Answer(remoting.TransferMessages, clusterrig.ErrDown)
	g.Is(s.look(t.Context(), s.topic("T")), true)
	g.Says(s.Problem("T"), "cannot move.*no master")
	s.opts.Holds = func(string) error { return rig.ErrFailed }
	g.Is(rig.Made(s.sendHome(t.Context(), s.topic("T"), s.topic("T").view.Load(), []string{"k"}, false)), 1)
	g.Says(rig.Made(s.release(t.Context(), &release{"T", "k", []string{"a", "b"}}, nil)), "Done:false")
	g.Is(g.Transfer.InTransit(), 0)

	asked := &release{"T", "k", []string{"b"}}
	g.Says(rig.Err(s.release(t.Context(), asked, nil)), "1 wait for it")
	g.Says(rig.Err(s.answer(t.Context(), &question{From: "b", Topic: "T", Homes: asked.Homes}, nil)), "1 wait for it")
	g.Says(s.survey(t.Context(), s.topic("T")), "1 wait for it")
	g.Answer(remoting.TransferMessages, nil)
	g.Says(rig.Made(s.release(t.Context(), asked, nil)), "Done:true")
}

func TestView_EndsWithItsRankOrADenialAndIsRenewedSoonerForStrays(t *testing.T) {
	for _, strays := range []bool{false, true} {
		g, s := open(t, answer{Rank: Writable, Strays: strays, Keys: true})
		v := rig.Made(s.agreed(t.Context(), s.topic("T")))
		g.Is(s.expired(v), strays)
		g.Is(v.placing.Holders, "[b]")
		for _, denier := range []string{"c", "b"} {
			s.Doubt("T", "k", denier)
			g.Is(s.Elsewhere("T", "k"), denier == "c")
		}
		g.Is(rig.Made(s.agreed(t.Context(), s.topic("T"))).placing.Serial > v.placing.Serial, true)
		s.opts.Rank = func(string) Rank { return Absent }
		g.Is(s.Elsewhere("T", "k"), false)
		s.topic("T").failure.Store(&rig.ErrFailed)
		s.look(t.Context(), s.topic("T"))
		g.Must(s.Problem("T"))
	}
}
