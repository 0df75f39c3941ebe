package pace

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

var limit = Key{"receive", "G"}

// network joins Rates on one virtual clock. The test runs their loops.
type network struct {
	t      *testing.T
	clock  *clock.Virtual
	nodes  []*node
	listed []string
}

type node struct {
	*Rates
	net    *network
	bucket *Bucket
	fails  error // calls to it
	drops  bool  // it lends, and its answer is lost
	blind  bool
	hungry bool
}

func newNetwork(t *testing.T, brokers int, perSecond float64) *network {
	n := &network{t: t, clock: clock.NewVirtual(1_000_000)}
	for i := range brokers {
		b, running := &node{net: n}, tasks.New(n.clock)
		t.Cleanup(func() { _ = running.Close() })
		b.Rates = NewRates(RatesOptions{Self: fmt.Sprint(i), Peers: b, Tasks: running, Clock: n.clock, Log: testlog.Quiet()})
		b.bucket = b.Set(limit, perSecond)
		n.nodes, n.listed = append(n.nodes, b), append(n.listed, fmt.Sprint(i))
	}
	return n
}

func (b *node) Alone(string) bool { return false }

func (b *node) Route(context.Context, string) peers.Route {
	route := peers.Route{Others: make(map[string]peers.Listing), Blind: b.blind, Unlisted: !slices.Contains(b.net.listed, b.opts.Self)}
	for _, name := range b.net.listed {
		if name != b.opts.Self && !b.blind {
			route.Others[name] = peers.Listing{Master: true}
		}
	}
	return route
}

func (b *node) Call(ctx context.Context, group string, _ int32, request any, _ []byte, response any) error {
	other := b.net.nodes[group[0]-'0']
	if other.fails != nil {
		return other.fails
	}
	lent, _ := other.lend(ctx, request.(*borrowRequest), nil)
	if other.drops {
		return errors.New("lost")
	}
	text, _ := json.Marshal(lent)
	return json.Unmarshal(text, response)
}

func (b *node) calling() (calling bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, g := range b.groups {
		calling = calling || g.calling
	}
	return calling
}

// second runs one second, and returns what the hungry brokers have taken.
func (n *network) second() (taken int64) {
	for ms := 0; ms < 1000; ms += turnMs {
		n.clock.Set(n.clock.NowMillis() + turnMs)
		for _, b := range n.nodes {
			if ms == 0 {
				b.look(n.t.Context())
			}
			if ms%tickMs == 0 {
				b.borrow(n.t.Context())
				await.Until(n.t, "the calls", func() bool { return !b.calling() })
			}
			for more := b.hungry; more; {
				got, _ := b.bucket.Take(32)
				taken, more = taken+got, got > 0
			}
		}
	}
	return taken
}

func (n *network) want(least, most int64) {
	if got := n.second(); got < least || got > most {
		n.t.Helper()
		n.t.Fatalf("a second has %d, want %d to %d", got, least, most)
	}
}

func TestRates_FollowTheDemand(t *testing.T) {
	n := newNetwork(t, 3, 1000)
	n.nodes[0].hungry = true
	n.second()
	for _, hungry := range [][3]bool{{true}, {true, true}, {true, true, true}, {false, false, true}, {false, true}} {
		for i, b := range n.nodes {
			b.hungry = hungry[i]
		}
		n.want(900, 1100)
		n.want(970, 1030)
	}
}

func TestRates_ALowLimitIsNotLostInFractions(t *testing.T) {
	n := newNetwork(t, 3, 1)
	n.nodes[0].hungry = true
	taken := int64(0)
	for range 10 {
		taken += n.second()
	}
	assert.AtLeast(t, taken, 9, "ten seconds have")
	assert.AtMost(t, taken, 11, "ten seconds have")
}

func TestRates_TakeOverAPartOnlyAfterAMinuteWithoutItsGroup(t *testing.T) {
	n := newNetwork(t, 2, 1000)
	a, b := n.nodes[0], n.nodes[1]
	a.blind, a.hungry = true, true
	n.want(0, 0)
	a.blind, b.fails = false, errors.New("down")
	n.second()
	n.want(490, 510)
	n.listed, a.blind = n.listed[:1], true
	for range 70 {
		n.want(490, 510)
	}
	a.blind = false
	for range 59 {
		n.want(490, 510)
	}
	n.second()
	n.second()
	n.want(990, 1010)

	// Its call shows that it is back.
	b.fails, b.hungry = nil, true
	n.want(900, 1100)
}

func TestRates_LeaveNoPartToRocketMQ(t *testing.T) {
	n := newNetwork(t, 2, 1000)
	n.nodes[0].hungry, n.nodes[1].fails = true, peers.ErrUnsupported
	n.second()
	n.want(990, 1010)
}

func TestRates_NeverExceedTheLimit(t *testing.T) {
	for seed := range uint64(10) {
		random, brokers := rand.New(rand.NewPCG(seed, 0)), 2+int(seed%3)
		n, total := newNetwork(t, brokers, 1000), int64(0)
		for second := range int64(20) {
			for _, b := range n.nodes {
				b.hungry, b.drops, b.blind, b.fails = random.IntN(2) == 0, random.IntN(5) == 0, random.IntN(5) == 0, nil
				if random.IntN(5) == 0 {
					b.fails = errors.New("down")
				}
			}
			got := n.second()
			if total += got; got > 1100 || total > (second+1)*1000 {
				t.Fatalf("seed %d: second %d has %d, and all have %d", seed, second, got, total)
			}
		}
	}
}

func TestLine_KeepsThePlaceOfAPollThatTimedOut(t *testing.T) {
	l := newLine()
	turns := make([]*Turn, 3)
	for i := range turns {
		turns[i] = &Turn{poll: Poll{QueueID: int32(i)}}
		l.join(turns[i], 0)
	}
	l.remove(turns[1])
	again := &Turn{poll: turns[1].poll}
	l.join(again, 20_000)
	assert.EqualSlices(t, l.waiting, []*Turn{turns[0], again, turns[2]}, "the poll has lost its place")
	l.sweepAt = 0
	for _, poll := range []Poll{{ConnID: 1}, {ConnID: 2}, {ConnID: 1, ClientID: "ann"}, {ConnID: 2, ClientID: "ann"}} {
		l.join(&Turn{poll: poll}, 20_000+rankMs)
	}
	assert.Equal(t, len(l.ranks), 4, "the renewed place, two connections and ann")
}

func TestLearn_ForgetsAGroupOnlyWhileTheNameServersHearThisOne(t *testing.T) {
	for route, parts := range map[*peers.Route]int64{{}: 1, {Blind: true}: 2, {Unlisted: true}: 2} {
		n := newNetwork(t, 2, 1000)
		a := n.nodes[0]
		a.look(t.Context())
		for late, want := range []int64{2, parts} {
			n.clock.Set(1_000_000 + forgetMs + int64(late))
			a.learn(route)
			assert.Equal(t, a.parts(), want, route)
		}
	}
}

func TestParts_SlavesDivideThatOfAMasterThatIsUnlistedAndSilent(t *testing.T) {
	c, a := rig.Check(t), newNetwork(t, 2, 1000).nodes[0]
	c.Is(fmt.Sprint(a.bucket.Reserve(1e6, 0)), "0 true") // the part is not known yet
	a.slave = true
	a.look(t.Context())
	a.learn(&peers.Route{Own: peers.Listing{Brokers: 3}})
	c.Is(a.parts(), 0)
	a.called("0", a.groups["0"], false, rig.ErrFailed)
	c.Is(a.bucket.parts, 6)
	c.Is(a.groups["0"].askAt, 1_000_000+failedMs)
	a.learn(&peers.Route{Own: peers.Listing{Brokers: 3, Master: true}})
	c.Is(a.parts(), 0)
	c.Must(a.Promote())
	c.Is(a.bucket.parts, 2)
	a.called("1", a.groups["1"], false, peers.ErrUnsupported)
	rig.Made(a.lend(t.Context(), &borrowRequest{From: "1"}, nil)) // after an upgrade
	c.Is(a.bucket.parts, 2)
}

// gated returns the gate of G with these attributes. Only the test moves it on.
func gated(t *testing.T, edits ...string) (*rig.Rig, *Service, *Gate) {
	r := rig.New(t)
	stopped := tasks.New(r.Clock)
	r.Must(stopped.Close())
	s := New(Options{
		Rates:  NewRates(RatesOptions{Peers: peers.NewDirectory(peers.Options{}), Tasks: stopped, Clock: r.Clock}),
		Groups: r.Groups, Clients: r.Clients(), Polls: r.Polls(), Tasks: stopped, Clock: r.Clock, Backlog: func(string) int64 { return 0 },
	})
	r.Group("G", edits...)
	s.Start()
	return r, s, s.Gate("G")
}

func TestGate_PausesAGroupAndItsMembersUntilTheirTimes(t *testing.T) {
	const end = 1_900_000_060_000
	r, s, g := gated(t, fmt.Sprint("+paused=", end), "+paused.member.ann=true")
	assert.DeepEqual(t, s.Status("G"), &remoting.GroupPace{Paused: &remoting.Pause{UntilMs: end}, PausedMembers: []remoting.Pause{{ClientID: "ann"}}})
	g.Wait(&Poll{Most: 1}, nil, 0, rig.Exchange(remoting.Command{}).Conn, nil)
	r.Is(g.values(), "[0 1 1 1 0 1]")
	r.Is(s.Withholds("G", "bob"), true)
	r.Clock.Set(rig.Made(s.Settle(t.Context())))
	r.Is(s.Status("G").Paused, nil)
	r.Is(rig.Made(s.Settle(t.Context())), clock.Never)
	r.Is(g.values(), "[0 0 1 0 0 1]")
	r.Is(g.regroup, true)
	g.regroup = false
	r.Group("G", fmt.Sprint("+paused.member.ann=", end+1))
	r.Is(g.regroup, false) // the same members are paused
	for id, paused := range map[string]bool{"ann": true, "bob": false, "": false} {
		r.Is(s.Withholds("G", id), paused)
		r.Is(g.Pauses(&Poll{ClientID: id}), paused)
		r.Is(s.Sharing("G", []string{id}), []string{id})
	}
	r.Advance(1)
	r.Is(s.Status("G"), nil)
	r.Group("G", "-paused.member.ann")
	r.Is(s.Gate("G") == nil && g.removed, true)
}

func TestGate_PassesUnusedTokensToTheFirstInLine(t *testing.T) {
	r, s, g := gated(t, "+max.receive.tps=100")
	pass := g.Admit(&Poll{Most: 32}, nil)
	for _, id := range []string{"ann", "bob"} {
		g.Wait(&Poll{ClientID: id, Most: 32}, nil, 0, rig.Exchange(remoting.Command{}).Conn, idlePoll{})
	}
	ann, bob := g.waiting[0], g.waiting[1]
	r.Is(ann.deadline, r.Clock.NowMillis()+minHoldMs)
	r.Is(s.Withholds("G", ""), false)
	pass.Done(4)
	r.Advance(10)
	r.Is(g.Admit(&Poll{Most: 1}, nil).Messages, 0) // nobody overtakes
	ann.Resume(longpoll.TimedOut)
	r.Is(ann.Last(), true)
	g.settings.Until = clock.Never
	r.Is(g.Admit(&bob.poll, bob).Messages, 0) // a pause beats granted tokens
	g.settings.Until = 0
	pass = g.Admit(&bob.poll, bob)
	r.Is(pass.Messages, 6)
	pass.Done(6)
	r.Is(len(g.ranks), 1) // ann keeps hers
	g.Wait(&ann.poll, ann, 0, rig.Exchange(remoting.Command{}).Conn, nil)
	r.Is(g.waiting[0].deadline, ann.deadline)
	r.Is(s.Withholds("G", ""), true)
	r.Group("G", "-max.receive.tps")
	r.Is(g.Admit(&ann.poll, nil).Messages, 32)
	r.Is(s.opts.Rates.unused(), true)
}

// idlePoll uses none of its tokens.
type idlePoll struct{}

func (idlePoll) Resume(longpoll.Reason) {}

func TestGate_FollowsARateUpAndDown(t *testing.T) {
	r, s, g := gated(t, "+max.receive.tps=100")
	for _, c := range []struct{ rate, burst int }{{1000, 81}, {50, 5}, {100, 9}} {
		r.Group("G", fmt.Sprint("+max.receive.tps=", c.rate))
		r.Advance(1000)
		r.Is(g.Admit(&Poll{Most: 999}, nil).Messages, c.burst)
		r.Is(s.Status("G").MaxReceiveTPS, c.rate)
	}
	r.Group("G", "-max.receive.tps", "+paused.member.ann=true") // the gate stays for the pause
	r.Is(g.Admit(&Poll{Most: 999}, nil).Messages, 999)
}

func TestSettle_OnlyAHeldGroupThatIsNotPausedSavesForItsBacklog(t *testing.T) {
	r, s, g := gated(t, "+max.receive.tps=100")
	savesFor := func(backlog int64) int64 {
		s.opts.Backlog = func(string) int64 { return backlog }
		g.settle()
		return g.bucket.backlog
	}
	g.behind = true
	r.Is([]int64{savesFor(50), savesFor(0), savesFor(50)}, "[50 0 0]")
	g.behind = true
	r.Group("G", "+paused=true")
	r.Is(savesFor(50), 0)
}

func TestBucket_CollectsATurnAndGivesCreditUpToAWait(t *testing.T) {
	r, _, g := gated(t, "+max.receive.tps=1000")
	b := g.bucket
	b.Take(72) // leaves 9
	r.Is(fmt.Sprint(b.Take(32)), fmt.Sprint(0, r.Clock.NowMillis()+tickMs))
	r.Is(fmt.Sprint(b.Take(9)), fmt.Sprint(9, r.Clock.NowMillis()))
	b.parts = 2
	r.Is(fmt.Sprint(b.Reserve(500, 0)), "0 true")
	r.Is(fmt.Sprint(b.Reserve(1, 499)), "500 false")
	r.Is(fmt.Sprint(b.Reserve(1, 500)), "500 true")
	r.Is(b.lend(1), 0)
	r.Advance(1000)
	r.Is(fmt.Sprint(b.lacks()), fmt.Sprint(82*token, 1000, true))
}
