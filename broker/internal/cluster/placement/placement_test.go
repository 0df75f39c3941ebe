package placement

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/clusterrig"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/drain"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/homes"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// names is a table of keys that may be behind.
type names struct {
	lags bool
	err  error
}

func (n names) NameReady(string, []byte, bool) bool             { return !n.lags && n.err == nil }
func (n names) NameOnlyLags(string, []byte) bool                { return n.lags }
func (n names) AwaitName(context.Context, string, []byte) error { return n.err }
func (n names) AwaitEnqueuer(context.Context) bool              { return true }

// open returns a group whose keys all belong to b.
func open(t *testing.T) (*clusterrig.Group, *Service) {
	g := clusterrig.New(rig.New(t))
	g.Answer(remoting.SurveyKeys, map[string]any{"rank": homes.Writable})
	noPasses := tasks.New(g.Clock)
	g.Must(noPasses.Close())
	return g, rig.Made(New(Options{
		Topics: g.Topics, KeyOf: g.Admission.KeyOf, Undelayed: g.Admission.Undelayed, CancelsByID: g.Admission.CancelsByID, Names: names{},
		Transfer: g.Transfer, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks, Log: g.Log, Differences: g.Differences,
		Drain: drain.New(drain.Options{Topics: g.Topics, Transfer: g.Transfer, State: g.State, Peers: g.Peers, Members: g.Members, Tasks: noPasses}),
		Waits: func() bool { return false },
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
	g.Is(g.Logged("dropping a oneway"), 1)
	g.Answer(remoting.SurveyKeys, clusterrig.ErrDown)
	g.Says(outcome(s.sendHome(t.Context(), send(g, "U", ""), "U", "k")), "code 14: .*may hold the key")
	placeBatch := func(ex *remoting.Exchange) error { return s.placeBatch(ex, "U", &batch{keys: []string{"k"}}, nil) }
	g.Says(g.Ask(placeBatch, remoting.Command{}), "code 14: .*may hold a key")
	g.Is(s.mayHold(rig.Exchange(oneway)), false)
	s.opts.Waits = func() bool { return true }
	g.Is(s.mayHold(rig.Exchange(remoting.Command{})), false)
}

func TestJoin_ABatchIsNoBetterThanItsWorstPart(t *testing.T) {
	for want, second := range map[string]*part{
		rig.Failed: {err: rig.ErrFailed}, "code 13: illegal": {answer: &remoting.Command{Code: 13, Remark: "illegal"}},
		"code 12": {answer: reply(remoting.FlushSlaveTimeout, "msgId=2")},
	} {
		rig.Check(t).Says(outcome(join([]*part{{answer: reply(0, "msgId=1")}, second, {answer: reply(0, "msgId=3")}}, 3)), want)
	}
}

func TestKeyOf_PrefersTheTimersAndLeavesOrderedSendsInPlace(t *testing.T) {
	g, s := open(t)
	g.Topic("R", "+dedup.retries=true")
	g.Topic("%RETRY%G")
	g.Topic("fifo", "+message.type=FIFO")
	g.Topic("static")
	g.Must(g.Topics.ApplyMappings(map[string]*topic.Mapping{"static": {}}))
	g.Is(s.dedupKey("static", rig.Props("WMQ_DEDUP_KEY=d")), "")
	retried := &remoting.SendMessageRequest{Topic: []byte("R"), Properties: rig.Props("UNIQ_KEY=whole")}
	g.Is(s.batchOf(&sendBatch(g, "UNIQ_KEY=1", "WMQ_DEDUP_KEY=d", "UNIQ_KEY=3").command, retried).keys, "[1 d 1]")
	g.Is(s.firstKey(&sendBatch(g, "").command, retried), "whole")
	g.Is(isBatch(&remoting.SendMessageRequest{Batch: true}, remoting.SendMessage), true)
	for _, c := range []struct{ topic, props, want string }{
		{"T", "WMQ_DEDUP_KEY=d WMQ_TIMER_KEY=k", "k"}, {"T", "WMQ_DEDUP_KEY=d __SHARDINGKEY=s", ""}, {"T", "UNIQ_KEY=u", ""},
		{"R", "UNIQ_KEY=u", "u"}, {"R", "UNIQ_KEY=u WMQ_DEDUP_KEY=d", "d"}, {"%RETRY%G", "WMQ_TIMER_KEY=k", ""},
		{"static", "WMQ_TIMER_KEY=k", ""}, {"fifo", "WMQ_DEDUP_KEY=d", ""}, {"R", "UNIQ_KEY=u WMQ_REPEAT=@daily WMQ_DEDUP_KEY=d", "d"},
		{"T", "WMQ_DEDUP_KEY=d __LITE_TOPIC=l", ""}, {"T", "WMQ_DEDUP_KEY=d TIMER_DEL_UNIQKEY=u", ""},
	} {
		key, _ := s.keyOf(c.topic, &remoting.SendMessageRequest{Properties: rig.Props(c.props)}, remoting.SendMessage)
		g.Is(key, c.want)
	}
	s.opts.Differences = rig.Made(difference.NewSet("5.5.0"))
	g.Is(s.dedupKey("T", rig.Props("WMQ_DEDUP_KEY=d")), "")
	r := &request{From: rig.Host}
	r.command.Ext.Set("properties", string(rig.Props("KEYS=k UNIQ_KEY=u WMQ_TIMER_CANCEL=false")))
	props, _ := rig.Made(r.asCancel()).command.Ext.Get("properties")
	g.Is(props, rig.Props("UNIQ_KEY=u-cancel WMQ_TIMER_CANCEL=true"))
	g.Is(rig.Made(r.asCancel()).From, rig.Host)
	props, _ = rig.Made(r.asSend(rig.Record("T", "", "KEYS=k UNIQ_KEY=u TRAN_MSG=true A=b"))).command.Ext.Get("i")
	g.Is(props, rig.Props("A=b"))
	g.Is(isHalf(&remoting.SendMessageRequest{SysFlag: message.SysFlagPrepared}), true)
	b := batch{items: make([][]byte, 4), keys: []string{"", "x", "y", ""}}
	g.Is(b.split(new(request), strings.ToUpper)[0].positions, "[0 1 3]")
}

// sendBatch returns a batch of messages with these properties.
func sendBatch(g *clusterrig.Group, props ...string) *request {
	r := send(g, "T", "")
	r.command.Code = remoting.SendBatchMessage
	for _, p := range props {
		r.command.Body = slices.Concat(r.command.Body, make([]byte, 21), []byte{byte(len(p) + 1)}, rig.Props(p))
	}
	return r
}

func TestPlace_StoresEachKindOfSendWhereItBelongs(t *testing.T) {
	const named, keyed, half = "WMQ_TIMER_KEY=k ", "WMQ_DEDUP_KEY=d ", "TRAN_MSG=true "
	for i, state := range []string{"home", "home, behind", "away", "draining"} {
		g, s := open(t)
		g.Answer(remoting.ForwardRequest, framed(reply(0, "msgId=1")))
		g.Answer(remoting.SurveyKeys, map[string]any{"rank": []homes.Rank{homes.Draining, homes.Writable}[i/2]})
		g.Must(errors.Join(g.State.Put(logstate.Drain, map[string]bool{"draining": state == "draining"}), s.opts.Drain.Start()))
		s.opts.Names = names{lags: state == "home, behind"}
		place := func(ex *remoting.Exchange) error {
			var h remoting.SendMessageRequest
			g.Must(h.Decode(&ex.Req.Ext))
			return s.Place(ex, &h, func(ex *remoting.Exchange) error {
				ex.Reply.Remark = "here"
				return nil
			})
		}
		torn := sendBatch(g, keyed)
		torn.command.Body = append(torn.command.Body, 0)
		for n, c := range []struct {
			*request
			away, draining string
		}{
			{send(g, "T", named+half), "must be sent to the key's home, broker group b", "begins no"},
			{send(g, "T", ""), "here", "there"},
			{send(g, "%RETRY%G", named), "here", "here"},
			{send(g, "T", named), "here", "there"},
			{send(g, "T", named+keyed), "there", "there"},
			{send(g, "T", named+"TIMER_DELAY_SEC=9"), "there", "there"},
			{send(g, "T", named+half+"TIMER_DELAY_SEC=9"), "here", "begins no"},
			{send(g, "T", keyed+half), "there", "there"},
			{send(g, "T", half+"PGROUP=other "+message.PropertyTransactionID+"=inherited"), "here", "there"},
			{send(g, "T", half+"TIMER_DEL_UNIQKEY=u TIMER_DELAY_SEC=9"), "here", "begins no"},
			{send(g, "T", named+"WMQ_REPEAT=@daily WMQ_TIMER_KEEP=true"), "there", "there"},
			{torn, "here", "there"},
			{sendBatch(g, "", ""), "here", "there"},
			{sendBatch(g, "", keyed), "there", "there"},
			{sendBatch(g, keyed+"__SHARDINGKEY=s"), "here", "there"},
		} {
			assert.Contains(t, g.Ask(place, c.command), " "+[]string{"here", "here", c.away, c.draining}[i], "%s, send %d", state, n)
		}
		g.Is(rig.Made(s.serveSend(t.Context(), send(g, "T", ""))) == nil, state == "draining")
		await.Until(t, "the end of the sends", g.Tasks.Idle)
		ex := rig.Exchange(send(g, "T", named+"TIMER_DELAY_SEC=9").command)
		g.Must(place(ex))
		g.Is(ex.Deferred(), state != "home")
		await.Until(t, "the end of the send", g.Tasks.Idle)
		cancel := send(g, "T", "TIMER_DEL_UNIQKEY=u")
		g.Must(s.cancelAtOthers(t.Context(), cancel, "T"))
		g.Says(outcome(s.serveSend(t.Context(), cancel)), ": here") // even during a drain
		begin, begun := s.opts.Begin, 0
		s.opts.Begin = func(c *remoting.Command, from netip.AddrPort) Answer {
			begun++
			return begin(c, from)
		}
		rig.Made(s.sendKeyed(t.Context(), send(g, "T", named), "T", "k"))
		assert.AtMost(t, begun, 1, "a key's home needs no cancel")
		g.Is(rig.Err(s.beginAtHome(sendBatch(g, keyed), "T")(t.Context())) == errRehomed, i >= 2)
	}
}

func TestServe_FitsTheQueueAndPassesRefusalsOn(t *testing.T) {
	g, s := open(t)
	for sent, want := range map[int64]string{5: "0", -1: "-1"} {
		r := send(g, "T", "WMQ_TIMER_KEY=k")
		r.Cancelled = true
		r.command.Ext.ReplaceInt("e", sent)
		g.Says(outcome(s.serveSend(t.Context(), r)), ": here")
		queue, _ := r.command.Ext.Get("e")
		g.Is(string(queue), want)
	}
	s.opts.Names = names{err: remoting.Errorf(remoting.SystemBusy, "there")}
	g.Is(rig.Made(s.serve(t.Context(), new(request), framed(&send(g, "T", "WMQ_TIMER_KEY=k").command).Frame)), framed(reply(remoting.SystemBusy)))
	g.Says(outcome(s.Resend(t.Context(), framed(&send(g, "T", "").command).Frame, rig.Host)), ": here")
	g.Must(g.Members.Update(t.Context(), "T", []string{"down"}, nil))
	for code, want := range map[int32]string{remoting.Success: ": there", remoting.TopicNotExist: ": there", remoting.SystemError: ": here"} {
		g.Answer(remoting.ForwardRequest, framed(reply(code)))
		g.Says(outcome(s.endElsewhere(t.Context(), new(request))), want)
	}
}

func TestRecall_AsksEachGroupOnceThatMayHaveInheritedTheMessage(t *testing.T) {
	g, s := open(t)
	g.Must(g.State.Put(logstate.Outbox, map[string]any{"until": map[string]int64{"gone": clock.Never}}))
	g.Must(g.Members.Forget(t.Context(), "gone"))
	r := new(request)
	g.Says(outcome(s.recall(t.Context(), r)), "0: here") // b does not know the request
	g.Is(r.Via, "[a gone b]")
	g.Answer(remoting.ForwardRequest, rig.ErrFailed)
	g.Says(outcome(s.recall(t.Context(), r)), "0: here")
	g.Says(outcome(s.recall(t.Context(), new(request))), "may have moved to broker group b")
	s.opts.Begin = func(*remoting.Command, netip.AddrPort) Answer {
		return func(context.Context) (*remoting.Command, error) { return reply(remoting.NoPermission), nil }
	}
	g.Says(outcome(s.recall(t.Context(), new(request))), "code 16")
}

func TestJoin_AnswersInTheOrderOfTheBatch(t *testing.T) {
	const dropped, offsets, firsts = remoting.FieldDuplicates, remoting.FieldQueueOffsets, remoting.FieldFirstIDs
	whole := part{answer: rig.Made(join([]*part{
		{positions: []int{0, 3}, answer: reply(0, "msgId=a,d", "queueOffset=7", "queueId=2")},
		{positions: []int{1}, answer: reply(0, "msgId=b", "queueOffset=1", dropped+"=1", "transactionId=B")},
		{positions: []int{2, 5}, answer: reply(0, "msgId=c,f", offsets+"=9,3", dropped+"=1", firsts+"=,F")},
		{positions: []int{4}, answer: reply(0, "msgId=e", "queueOffset=5", "transactionId=E")},
	}, 6))}
	for name, want := range map[string]string{"msgId": "a,b,c,d,e,f", offsets: "7,1,9,8,5,3", dropped: "2", firsts: ",B,,,,F", "queueId": "2"} {
		assert.Equal(t, whole.field(name), want, name)
	}
}

func TestCancelByID_NeedsEachGroupThatMayHoldTheMessage(t *testing.T) {
	g, s := open(t)
	cancel := func() error { return s.cancelAtOthers(t.Context(), send(g, "T", "TIMER_DEL_UNIQKEY=u"), "T") }
	g.Answer(remoting.ForwardRequest, errors.New("check signature failed."))
	g.Must(errors.Join(cancel(), cancel()))
	g.Is(g.Logged("not passed on"), 1)
	g.Must(g.Members.Update(t.Context(), "T", []string{"down"}, nil))
	g.Says(cancel(), "code 14: .*group down")
	g.Route.QueueDatas = nil // the name server has forgotten the members
	refusedHere := func(ex *remoting.Exchange) error { return s.placeCancel(ex, "T", nil) }
	g.Says(g.Ask(refusedHere, send(g, "T", "").command), ": here")
	g, s = open(t)
	g.Must(g.State.Put(logstate.Outbox, "unreadable"))
	g.Says(cancel(), "cannot unmarshal")
	g.Says(outcome(s.recall(t.Context(), new(request))), "cannot unmarshal")
	g.Must(g.State.Put(logstate.Outbox, map[string]any{"until": map[string]int64{"receiver": clock.Never}}))
	g.Says(cancel(), "code 14: .*group receiver")
	g.Route.QueueDatas = nil
	g.Says(g.Ask(refusedHere, send(g, "T", "").command), ": here")
}
