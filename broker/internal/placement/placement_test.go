package placement

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/clusterrig"
	"github.com/wheelmq/wheelmq/broker/internal/drain"
	"github.com/wheelmq/wheelmq/broker/internal/homes"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// open returns a group whose keys all belong to b.
func open(t *testing.T) (*clusterrig.Group, *Service) {
	g := clusterrig.New(rig.New(t))
	g.Answer(remoting.SurveyKeys, map[string]any{"rank": homes.Writable})
	return g, rig.Made(New(Options{
		Topics: g.Topics, KeyOf: g.Admission.KeyOf, Undelayed: g.Admission.Undelayed, Names: g.Pending.Timers,
		Transfer: g.Transfer, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks, Log: g.Log, Differences: g.Differences,
		Drain: drain.New(drain.Options{Topics: g.Topics, Transfer: g.Transfer, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks}),
		Homes: homes.New(homes.Options{
			Rank: func(string) homes.Rank { return homes.ReadOnly }, Transfer: g.Transfer, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks, Log: g.Log,
		}),
		Begin: func(*remoting.Command, netip.AddrPort) Answer {
			return func(context.Context) (*remoting.Command, error) { return &remoting.Command{Remark: "here"}, nil }
		},
	}))
}

func send(g *clusterrig.Group, name, props string) *request {
	var ext remoting.ExtWriter
	(&remoting.SendMessageRequest{Topic: []byte(name), Properties: rig.Props(props)}).EncodeV2(&ext)
	r := new(request)
	g.Must(remoting.Decode(remoting.AppendRequest(nil, remoting.SendMessageV2, 1, 0, &ext, nil), &r.command))
	return r
}

func reply(code int32, fields ...string) *remoting.Command {
	return withFields(&remoting.Command{Code: code, Remark: "there"}, rig.Edits(fields...))
}

func framed(answer *remoting.Command) response { return response{remoting.AppendCommand(nil, answer)} }

func outcome(answer *remoting.Command, err error) error {
	if answer == nil {
		return err
	}
	return &remoting.Error{Code: answer.Code, Remark: answer.Remark}
}

// Code 14 promises that nothing is stored.
func TestForward_TellsTheClientWhatTheOtherGroupDid(t *testing.T) {
	g, s := open(t)
	ctx := t.Context()
	g.Must(g.Members.Forget(ctx, "gone"))
	for _, c := range []struct {
		ofB                     any
		send, undelayed, recall string
	}{
		{framed(reply(0, "msgId=1")), "0: there", "0: here", "0: here"},
		{framed(reply(remoting.MessageIllegal)), "13: there", "13: there", "13: there"},
		{framed(reply(remoting.TopicNotExist)), "17: there", "17: there", "0: here"},
		{clusterrig.ErrDown, "14: .*no master", "14:", "14: .*may have moved"},
		{rig.ErrFailed, "1: .*failed", "1:", "14:"},
		{response{[]byte("no frame")}, "1:", "1:", "14:"},
	} {
		g.Answer(remoting.ForwardRequest, c.ofB)
		g.Says(outcome(s.sendAway(ctx, send(g, "T", ""), "T", "0")), "^code "+c.send)
		g.Says(outcome(s.sendKeyed(ctx, send(g, "T", "WMQ_DEDUP_KEY=k"), "T", "k")), "^code "+c.send)
		g.Says(outcome(s.sendKeyed(ctx, send(g, "T", "WMQ_TIMER_KEY=k"), "T", "k")), "^code "+c.undelayed)
		recall := new(request)
		recall.command.Ext.Set("recallHandle", string(message.AppendRecallHandle(nil, "T", "gone", 1, []byte("id"))))
		g.Says(outcome(s.recall(ctx, recall)), "^code "+c.recall)
	}
	g.Answer(remoting.ForwardRequest, response{})
	g.Says(outcome(s.sendAway(ctx, send(g, "T", ""), "T", "0")), "code 14: .*does not take sends")
}

func TestServe_RefusesWhatDoesNotBelongHere(t *testing.T) {
	g, s := open(t)
	g.Says(rig.Err(s.serve(t.Context(), new(request), framed(reply(remoting.DrainBroker)).Frame)), "cannot be forwarded")
	g.Is(outcome(s.serveSend(t.Context(), send(g, "missing", ""))), nil)
	g.Is(outcome(s.serveSend(t.Context(), send(g, "T", "WMQ_DEDUP_KEY=k"))), nil)
	cancelInTransaction := func(ex *remoting.Exchange) error { return s.placeHalf(ex, "T", "k", true, nil) }
	g.Says(g.Ask(cancelInTransaction, send(g, "T", "").command), "code 14")
	oneway := send(g, "T", "").command
	oneway.Flag = remoting.FlagOneway
	g.Must(cancelInTransaction(rig.Exchange(oneway)))
	await.Until(t, "the end of the sends", g.Tasks.Idle)
	g.Is(s.dropped.Load(), 1)
	g.Answer(remoting.SurveyKeys, clusterrig.ErrDown)
	g.Says(outcome(s.sendHome(t.Context(), send(g, "U", ""), "U", "k")), "code 14: .*may hold the key")
}

func TestJoin_ABatchIsNoBetterThanItsWorstPart(t *testing.T) {
	for want, second := range map[string]*part{
		rig.Failed: {err: rig.ErrFailed}, "code 13": {answer: reply(13)}, "code 12": {answer: reply(remoting.FlushSlaveTimeout, "msgId=2")},
	} {
		rig.Check(t).Says(outcome(join([]*part{{answer: reply(0, "msgId=1")}, second}, 2)), want)
	}
}

func TestKeyOf_PrefersTheTimersAndLeavesOrderedSendsInPlace(t *testing.T) {
	g, s := open(t)
	g.Topic("R", "+dedup.retries=true")
	g.Topic("%RETRY%G")
	for _, c := range []struct{ topic, props, want string }{
		{"T", "WMQ_DEDUP_KEY=d WMQ_TIMER_KEY=k", "k"}, {"T", "WMQ_DEDUP_KEY=d __SHARDINGKEY=s", ""}, {"T", "UNIQ_KEY=u", ""},
		{"R", "UNIQ_KEY=u", "u"}, {"R", "UNIQ_KEY=u WMQ_DEDUP_KEY=d", "d"}, {"%RETRY%G", "WMQ_TIMER_KEY=k", ""},
	} {
		key, _ := s.keyOf(c.topic, &remoting.SendMessageRequest{Properties: rig.Props(c.props)}, remoting.SendMessage)
		g.Is(key, c.want)
	}
	g.Says(string(cancelProperties(rig.Props("KEYS=k UNIQ_KEY=u"))), "^UNIQ_KEY.u-cancel")
	b := batch{items: make([][]byte, 4), keys: []string{"", "x", "y", ""}}
	g.Is(b.split(new(request), strings.ToUpper)[0].positions, "[0 1 3]")
}
