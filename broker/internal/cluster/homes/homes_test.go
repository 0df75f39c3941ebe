package homes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/clusterrig"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/transfer"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// open returns a read-only group, so the rank of b decides where all keys belong.
func open(t *testing.T, ofB any) (*clusterrig.Group, *Service) {
	g := clusterrig.New(rig.New(t))
	g.Answer(remoting.SurveyKeys, ofB)
	return g, New(Options{
		Names: g.Pending.Timers, Transfer: g.Transfer, State: g.State, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks, Log: g.Log,
		Store: g.Store,
		Lacks: func(name string) bool { return name == "deleted" },
		Rank:  func(string) Rank { return ReadOnly }, Holds: func(string) error { return nil }, HoldsKeys: func(string, uint32) bool { return false },
	})
}

func TestPlace_StoresNothingWhileAnotherGroupMayHoldTheKey(t *testing.T) {
	g, s := open(t, clusterrig.ErrDown)
	stored := 0
	count := func() { stored++ }
	place := func() error { return rig.Err(s.Place(t.Context(), "T", "k", count)) }
	g.Says(place(), "b: no master")
	g.Says(rig.Err(s.Of(t.Context(), "T")), "b: no master")
	g.Is(s.Here("T", "k", count), false)
	g.Says(rig.Err(s.release(t.Context(), &release{Topic: "T"}, nil)), "b: no master")
	s.Stored("T", "k")
	g.Is(s.placeStored(t.Context(), s.topic("T")), true)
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

func TestKeys_StayIfTheirTopicIsDeletedDuringTheSurvey(t *testing.T) {
	g, s := open(t, answer{Rank: Writable})
	g.Delay("m", "TIMER_DELAY_SEC=60 WMQ_TIMER_KEY=k")
	g.Answer(remoting.TransferMessages, nil)
	deleteSoon := func(string) Rank {
		s.opts.Rank = func(string) Rank { return Absent }
		return Writable
	}
	s.opts.Rank = deleteSoon
	s.look(t.Context(), s.topic("T"))
	s.opts.Rank = deleteSoon
	g.Is(rig.Made(s.release(t.Context(), &release{"T", "k", []string{"b"}}, nil)).Done, false)
	g.Is(g.Transfer.Sent(), 0)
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
		s.topic("T").failure.Note(rig.ErrFailed)
		s.look(t.Context(), s.topic("T"))
		g.Must(s.Problem("T"))
		g.Is(rig.Made(s.release(t.Context(), &release{"T", "k", []string{"b"}}, nil)).Done, false)
	}
}

func TestSurvey_DoesWithoutGroupsThatHoldNoKeys(t *testing.T) {
	for _, ofB := range []any{answer{Rank: Absent}, remoting.Errorf(remoting.RequestCodeNotSupported, "unknown"), clusterrig.ErrDown} {
		g, s := open(t, ofB)
		g.Must(g.Members.Update(t.Context(), "T", []string{"b"}, nil))
		if ofB == clusterrig.ErrDown {
			g.Must(g.Members.Forget(t.Context(), "b"))
		}
		g.Is(rig.Made(s.Of(t.Context(), "T"))("k"), "a")
		g.Is(g.Members.Any(), false)
		g.Is(s.Sole("T", func() {}), true)
		g.Is(g.Logged("run RocketMQ") == 1, strings.Contains(fmt.Sprint(ofB), "unknown"))
		g.Is(rig.Made(s.release(t.Context(), &release{"T", "k", []string{"a"}}, nil)).Done, false) // the key is at home
		rig.Made(s.forget(t.Context(), &remoting.ForgetGroupRequest{BrokerName: "c"}, nil))
		g.Is(s.Sole("T", func() {}), false)
		rig.Made(s.Of(t.Context(), "T"))
		rig.Made(s.forget(t.Context(), &remoting.ForgetGroupRequest{BrokerName: "c"}, nil))
		g.Is(s.Sole("T", func() {}), true) // a drained group repeats its request
	}
}

func TestSurvey_HasTheLastHomesConfirmedTwice(t *testing.T) {
	g, s := open(t, nil)
	var rounds atomic.Int32
	g.Answer(remoting.SurveyKeys, peers.Handler(g.Tasks, func(context.Context, *question, []byte) (answer, error) {
		switch rounds.Add(1) {
		case 1, 2:
			return answer{Rank: Writable}, nil
		case 4:
			s.topic("T").replace(nil) // as by another group's question
		}
		return answer{Rank: ReadOnly}, nil
	}))
	g.Is(rig.Made(s.agreed(t.Context(), s.topic("T"))).homes, "[a b]")
	g.Is(rounds.Load(), 6)
	g.Is(s.AllHere("T", []string{"2", "7"}), true)
	g.Is(s.AllHere("T", []string{"2", "0", "7"}), false)
	g.Is(s.Placing("T").Homes, 367556721) // stores hold this number
	g.Is(s.topic("T").claim([]string{"b"}, ReadOnly).agreed, false)
}

// sieve finds no stray, and has not read all keys.
type sieve struct {
	Names
	err error
}

func (s sieve) NamedTopics() ([]string, error) { return nil, s.err }
func (s sieve) SiftKeys(_, _ string, _ func(string) bool) ([]string, bool, error) {
	return nil, false, s.err
}

func TestStrays_AreAssumedUntilAllKeysAreRead(t *testing.T) {
	g, s := open(t, answer{Rank: Writable})
	asked := &question{From: "b", Topic: "T", Homes: []string{"b"}}
	s.opts.Names = sieve{err: rig.ErrFailed}
	g.Is(s.step(t.Context()), busyMs)
	g.Is(rig.Err(s.answer(t.Context(), asked, nil)), rig.Failed)
	g.Is(g.Members.Any(), false) // the asker lacks the topic
	g.Is(s.look(t.Context(), s.topic("T")), true)
	s.opts.Names = sieve{}
	g.Is(rig.Made(s.answer(t.Context(), asked, nil)), answer{Rank: ReadOnly, Members: []string{"b"}, Strays: true})
	g.Is(s.step(t.Context()), 0)
	g.Store.Seal(rig.ErrFailed)
	g.Says(rig.Err(s.release(t.Context(), &release{"T", "k", asked.Homes}, nil)), rig.Failed)
	g.Store.Seal(nil)
	g.LoseSlave()
	g.Store.Put(rig.Record("T", "may have a key", ""), nil)
	g.Says(fmt.Sprint(s.strays(rig.Ended(), "T", asked.Homes)), "not confirmed")
	g.Says(rig.Err(s.releaseUnder(rig.Ended(), s.topic("T"), nil, "k")), "not confirmed")
	g.Must(g.Tasks.Close())
	g.Is(s.survey(t.Context(), s.topic("T")), context.Canceled)
}

func TestStep_RetriesAStoredKeyUntilItIsHome(t *testing.T) {
	g, s := open(t, answer{Rank: Writable})
	rig.Made(s.Of(t.Context(), "T"))
	g.Is(s.step(t.Context()), calmMs)
	g.Delay("m", "TIMER_DELAY_SEC=60 WMQ_TIMER_KEY=k")
	g.Answer(remoting.TransferMessages, clusterrig.ErrDown)
	s.Stored("T", "k")
	g.Is(s.step(t.Context()), busyMs)
	g.Answer(remoting.TransferMessages, nil)
	s.topic("T").failure.Note(rig.ErrFailed) // of an earlier survey
	s.ReviewAll()
	g.Is(s.step(t.Context()), calmMs)
	g.Is(g.Transfer.Sent(), 1)
	g.Must(s.Problem("T"))
}

func TestFollowUses_NeedsASilentGroupOnlyForItsKeys(t *testing.T) {
	for rank, want := range map[Rank]string{Draining: rig.OK, Writable: "cancelled at broker group b"} {
		g, s := open(t, answer{Rank: rank})
		rig.Made(s.Of(t.Context(), "T"))
		g.Answer(remoting.SurveyKeys, clusterrig.ErrDown)
		g.Says(s.FollowUses("T", 1, nil, nil)(t.Context(), "k"), want)
	}
}

func TestReviewAll_RenewsTheViewOfATopicWithoutKeys(t *testing.T) {
	g, s := open(t, answer{Rank: Draining})
	s.topic("T")
	s.step(t.Context())
	s.opts.Rank = func(string) Rank { return Draining }
	s.topic("T").lookAt.Add(calmMs)
	s.ReviewAll()
	s.step(t.Context())
	g.Is(s.topic("T").view.Load().homes, "[a b]")
}

func TestDeletedTopic_IsForgottenOnceItsMembersLackItToo(t *testing.T) {
	g, s := open(t, nil)
	s.opts.Rank = func(string) Rank { return Absent }
	g.Must(g.Members.Update(t.Context(), "deleted", []string{"b"}, nil))
	state := s.topic("deleted")
	for _, ofB := range []any{clusterrig.ErrDown, answer{Rank: Writable}, answer{Rank: Absent}} {
		g.Is(g.Members.Any(), true)
		g.Answer(remoting.SurveyKeys, ofB)
		g.Advance(calmMs)
		s.step(t.Context())
	}
	g.Is(g.Members.Any() || s.topic("deleted") == state, false)
	g.Is(rig.Err(s.agreed(t.Context(), state)), errDeleted)
}

func TestDeletedTopic_ThatIsMadeAnewMeanwhileTakesKeys(t *testing.T) {
	g, s := open(t, answer{Rank: Absent})
	g.Must(g.Members.Update(t.Context(), "T", []string{"b"}, nil))
	s.opts.Lacks = func(string) bool { return g.Members.Any() } // the topic returns during the write of the members
	state := s.topic("T")
	s.dropDeleted(t.Context(), state)
	g.Must(rig.Err(s.agreed(t.Context(), state)))
}

func TestStep_LooksAtTheCalmTopicsOfOneSecondTogether(t *testing.T) {
	g, s := open(t, nil)
	s.opts.Rank = func(string) Rank { return Absent }
	for n := range 100 {
		s.topic(fmt.Sprint(n))
		s.step(t.Context())
		g.Advance(1)
	}
	g.Advance(s.step(t.Context()))
	g.Is(s.step(t.Context()), calmMs)
}

func TestFollowUses_FindsLaterUsesInALogThatWasCut(t *testing.T) {
	g, s := open(t, nil)
	g.Must(g.Members.Update(t.Context(), "T", []string{"b"}, nil))
	startPeer := func(afterMs int64, key string) {
		peer, service := open(t, nil)
		peer.Advance(afterMs)
		peer.Delay("m", "TIMER_DELAY_SEC=60 WMQ_TIMER_KEY="+key)
		g.Answer(remoting.SurveyKeys, service.Routes()[0].Handler)
	}
	var used []string
	note := func(key string) { used = append(used, key) }
	startPeer(0, "earlier")
	ends := rig.Made(s.LogEnds(t.Context()))
	g.Must(s.FollowUses("T", 1, ends, note)(t.Context(), "k"))
	startPeer(1, "later")
	g.Must(s.FollowUses("T", 1, ends, note)(t.Context(), "k"))
	g.Is(used, "[later]")
}

func TestThreeGroups_EachIsAskedAndGetsItsStrays(t *testing.T) {
	g, s := open(t, answer{Rank: Writable, Strays: true, Keys: true})
	g.Route.BrokerDatas = append(g.Route.BrokerDatas, g.Route.BrokerDatas[0])
	g.Route.BrokerDatas[1].BrokerName = "c" // answers as b does
	for n := range 2*moveBatch + 1 {
		g.Delay("m", fmt.Sprint("TIMER_DELAY_SEC=60 WMQ_TIMER_KEY=", n))
	}
	for _, topic := range []string{"T", "U"} {
		g.Says(rig.Made(s.agreed(t.Context(), s.topic(topic))), `homes:\[b c\].*strays:\[b c\].*Holders:\[b c\]`)
	}
	s.step(t.Context())
	g.Is(g.Transfer.Sent(), 2*moveBatch+1)
	g.Is(len(rig.Made(s.LogEnds(t.Context()))), 2)
	g.Answer(remoting.ReleaseKey, released{Done: true})
	g.Says(rig.Err(s.fetch(t.Context(), s.topic("T"), &view{strays: []string{"b", "down"}}, "k")), "group down")
	rig.Made(s.forget(t.Context(), &remoting.ForgetGroupRequest{BrokerName: "c"}, nil))
	g.Is(s.Elsewhere("T", "k") || s.Elsewhere("U", "k"), false)
	g.Must(g.Members.Update(t.Context(), "T", []string{"down"}, nil))
	g.Says(rig.Err(s.Of(t.Context(), "T")), "group down")
	g.Says(rig.Err(s.LogEnds(t.Context())), "group down")
	g.Says(s.FollowUses("T", 1, nil, nil)(t.Context(), "k"), "group down")
}

func TestFollowUses_ReadsAllPagesAndThenOnlyWhatIsNew(t *testing.T) {
	peer, theirs := open(t, nil)
	g, s := open(t, theirs.Routes()[0].Handler)
	g.Must(g.Members.Update(t.Context(), "T", []string{"b"}, nil))
	for range usesPage {
		peer.Delay("m", "TIMER_DELAY_SEC=60")
	}
	var used []string
	follow := s.FollowUses("T", 1, nil, func(key string) { used = append(used, key) })
	for _, keys := range [][]string{{"a", "b", "left"}, {"c"}} {
		for _, key := range keys {
			peer.Delay("m", "TIMER_DELAY_SEC=60 WMQ_TIMER_KEY="+key)
		}
		rig.Made(peer.Pending.Timers.GiveUp(t.Context(), "T", []string{"left"}, true, transfer.Tag))
		g.Must(follow(t.Context(), "k"))
		g.Advance(usesFreshMs)
	}
	g.Is(slices.Sorted(slices.Values(used)), "[a b c]")
	g.Is(len(theirs.findUses(&question{Topic: "U", UsesFrom: peer.Store.LogEnd() / 2}).Keys), 0)
}

func TestView_IsNeededForARememberedGroupAndShortLivedWithoutANameServer(t *testing.T) {
	g, s := open(t, answer{Rank: Writable})
	g.Route.QueueDatas = nil
	g.Is(s.Here("T", "k", func() {}), true)
	g.Must(g.Members.Update(t.Context(), "T", []string{"b"}, nil))
	g.Is(s.Here("T", "k", func() {}), false)
	g.Peers.NameServers = func() []string { return []string{g.Route.BrokerDatas[0].BrokerAddrs[0]} } // knows no routes
	g.Is(s.look(t.Context(), s.topic("T")), true)
	g.Is(new(round).homes(&question{From: "a", Rank: Absent}), "[]")
}
