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
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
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
	require.NoError(t, noPasses.Close())
	return g, require.Value(New(Options{
		Topics: g.Topics, KeyOf: g.Admission.KeyOf, Undelayed: g.Admission.Undelayed, CancelsByID: g.Admission.CancelsByID, Names: names{},
		Recalls:  recalls{},
		Transfer: g.Transfer, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks, Log: g.Log, Differences: g.Differences,
		Drain: drain.New(drain.Options{Topics: g.Topics, Transfer: g.Transfer, State: g.State, Peers: g.Peers, Members: g.Members, Tasks: noPasses}),
		Waits: func() bool { return false },
		Homes: homes.New(homes.Options{
			Rank: func(string) homes.Rank { return homes.ReadOnly }, Transfer: g.Transfer, Peers: g.Peers, Members: g.Members, Tasks: g.Tasks, Log: g.Log,
		}),
		Begin: func(*remoting.Command, netip.AddrPort) Answer {
			return func(context.Context) (*remoting.Command, error) { return &remoting.Command{Remark: "here"}, nil }
		},
	}))(t)
}

func send(g *clusterrig.Group, name, props string) *request {
	var ext remoting.ExtWriter
	(&remoting.SendMessageRequest{Topic: []byte(name), Properties: rig.Props(props)}).EncodeV2(&ext)
	r := new(request)
	require.NoError(g, remoting.Decode(remoting.AppendRequest(nil, remoting.SendMessageV2, 1, 0, &ext, nil), &r.command))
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
	require.NoError(t, g.Members.Forget(ctx, "gone"))
	for _, c := range []struct {
		name                    string
		ofB                     any
		send, undelayed, recall string
	}{
		{"b stores the message", framed(reply(0, "msgId=1")), "0: there", "0: here", "0: here"},
		{"b rejects the message", framed(reply(remoting.MessageIllegal)), "13: there", "13: there", "13: there"},
		{"b lacks the topic", framed(reply(remoting.TopicNotExist)), "17: there", "17: there", "0: here"},
		{"b is down", clusterrig.ErrDown, "14: .*no master", "14:", "14: .*may have moved"},
		{"b fails with an unknown outcome", rig.ErrFailed, "1: .*failed", "1:", "14:"},
		{"b's response is malformed", response{[]byte("no frame")}, "1:", "1:", "14:"},
	} {
		g.Step(c.name, func(t *testing.T) {
			g.Answer(remoting.ForwardRequest, c.ofB)
			require.ErrorMatches(t, outcome(s.sendAway(ctx, send(g, "T", ""), "T", "0")), "^code "+c.send, "a plain send")
			require.ErrorMatches(t, outcome(s.sendKeyed(ctx, send(g, "T", "WMQ_DEDUP_KEY=k"), "T", "k")), "^code "+c.send, "a send with a dedup key")
			require.ErrorMatches(t, outcome(s.sendKeyed(ctx, send(g, "T", "WMQ_TIMER_KEY=k"), "T", "k")), "^code "+c.undelayed, "an undelayed send with a timer key")
			recall := new(request)
			recall.command.Ext.Set("recallHandle", string(message.AppendRecallHandle(nil, "T", "gone", 1, []byte("id"))))
			require.ErrorMatches(t, outcome(s.recall(ctx, recall)), "^code "+c.recall, "a recall")
		})
	}
	g.Step("b takes no sends", func(t *testing.T) {
		g.Answer(remoting.ForwardRequest, response{})
		require.ErrorMatches(t, outcome(s.sendAway(ctx, send(g, "T", ""), "T", "0")), "code 14: .*does not accept sends")
	})
}

func TestServe_RefusesWhatDoesNotBelongHere(t *testing.T) {
	g, s := open(t)
	g.Step("an admin request cannot be forwarded", func(t *testing.T) {
		require.ErrorContains(t, rig.Err(s.serve(t.Context(), new(request), framed(reply(remoting.DrainBroker)).Frame)), "cannot be forwarded")
	})
	g.Step("a send for an unknown topic or another group's key is declined", func(t *testing.T) {
		require.NoError(t, outcome(s.serveSend(t.Context(), send(g, "missing", ""))))
		require.NoError(t, outcome(s.serveSend(t.Context(), send(g, "T", "WMQ_DEDUP_KEY=k"))))
	})
	cancelInTransaction := func(ex *remoting.Exchange) error { return s.placeHalf(ex, "T", "k", true, nil) }
	g.Step("a transactional cancel away from its home is rejected", func(t *testing.T) {
		require.Contains(t, rig.Ask(t, cancelInTransaction, send(g, "T", "").command), "code 14")
	})
	oneway := send(g, "T", "").command
	oneway.Flag = remoting.FlagOneway
	g.Step("a rejected oneway send is counted and logged", func(t *testing.T) {
		require.NoError(t, cancelInTransaction(rig.Exchange(oneway)))
		await.Until(t, "the end of the sends", g.Tasks.Idle)
		require.Equal(t, s.dropped.Load(), 1)
		require.Equal(t, g.Logged("dropping a oneway"), 1)
	})
	g.Step("keyed sends and batches fail while a possible holder is down", func(t *testing.T) {
		g.Answer(remoting.SurveyKeys, clusterrig.ErrDown)
		require.ErrorMatches(t, outcome(s.sendHome(t.Context(), send(g, "U", ""), "U", "k")), "code 14: .*may hold the key")
		placeBatch := func(ex *remoting.Exchange) error { return s.placeBatch(ex, "U", &batch{keys: []string{"k"}}, nil) }
		require.Matches(t, rig.Ask(t, placeBatch, remoting.Command{}), "code 14: .*may hold a key")
	})
	g.Step("a response is held only if that slows its sender", func(t *testing.T) {
		require.False(t, s.mayHold(rig.Exchange(oneway)))
		s.opts.Waits = func() bool { return true }
		require.False(t, s.mayHold(rig.Exchange(remoting.Command{})))
	})
}

func TestJoin_ABatchIsNoBetterThanItsWorstPart(t *testing.T) {
	for want, second := range map[string]*part{
		rig.Failed: {err: rig.ErrFailed}, "code 13: illegal": {answer: &remoting.Command{Code: 13, Remark: "illegal"}},
		"code 12": {answer: reply(remoting.FlushSlaveTimeout, "msgId=2")},
	} {
		t.Run(want, func(t *testing.T) {
			require.ErrorMatches(t, outcome(join([]*part{{answer: reply(0, "msgId=1")}, second, {answer: reply(0, "msgId=3")}}, 3)), want)
		})
	}
}

func TestKeyOf_PrefersTheTimersAndLeavesOrderedSendsInPlace(t *testing.T) {
	g, s := open(t)
	g.Topic("R", "+dedup.retries=true")
	g.Topic("%RETRY%G")
	g.Topic("fifo", "+message.type=FIFO")
	g.Topic("static")
	require.NoError(t, g.Topics.ApplyMappings(map[string]*topic.Mapping{"static": {}}))
	g.Step("a static topic has no dedup key", func(t *testing.T) {
		require.Equal(t, s.dedupKey("static", rig.Props("WMQ_DEDUP_KEY=d")), "")
	})
	g.Step("a batch's unkeyed messages follow its first unique key", func(t *testing.T) {
		retried := &remoting.SendMessageRequest{Topic: []byte("R"), Properties: rig.Props("UNIQ_KEY=whole")}
		require.EqualSlices(t, s.batchOf(&sendBatch(g, "UNIQ_KEY=1", "WMQ_DEDUP_KEY=d", "UNIQ_KEY=3").command, retried).keys, []string{"1", "d", "1"})
		require.Equal(t, s.firstKey(&sendBatch(g, "").command, retried), "whole")
		require.True(t, isBatch(&remoting.SendMessageRequest{Batch: true}, remoting.SendMessage))
	})
	for _, c := range []struct{ name, topic, props, want string }{
		{"a timer key precedes a dedup key", "T", "WMQ_DEDUP_KEY=d WMQ_TIMER_KEY=k", "k"},
		{"an ordered send has no key", "T", "WMQ_DEDUP_KEY=d __SHARDINGKEY=s", ""},
		{"a unique key does not count by default", "T", "UNIQ_KEY=u", ""},
		{"a unique key counts with dedup.retries", "R", "UNIQ_KEY=u", "u"},
		{"a dedup key precedes a unique key", "R", "UNIQ_KEY=u WMQ_DEDUP_KEY=d", "d"},
		{"a retry has no key", "%RETRY%G", "WMQ_TIMER_KEY=k", ""},
		{"a static topic has no timer key", "static", "WMQ_TIMER_KEY=k", ""},
		{"a FIFO topic has no key", "fifo", "WMQ_DEDUP_KEY=d", ""},
		{"a repeating message keeps its dedup key", "R", "UNIQ_KEY=u WMQ_REPEAT=@daily WMQ_DEDUP_KEY=d", "d"},
		{"a lite message has no key", "T", "WMQ_DEDUP_KEY=d __LITE_TOPIC=l", ""},
		{"a cancel by ID has no key", "T", "WMQ_DEDUP_KEY=d TIMER_DEL_UNIQKEY=u", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			key, _ := s.keyOf(c.topic, &remoting.SendMessageRequest{Properties: rig.Props(c.props)}, remoting.SendMessage)
			require.Equal(t, key, c.want)
		})
	}
	g.Step("the RocketMQ profile ignores dedup keys", func(t *testing.T) {
		s.opts.Differences = require.Value(difference.NewSet("5.5.0"))(t)
		require.Equal(t, s.dedupKey("T", rig.Props("WMQ_DEDUP_KEY=d")), "")
	})
}

func TestRequest_IsRewrittenForAnotherGroup(t *testing.T) {
	t.Run("a cancel gets its own unique key and keeps its sender", func(t *testing.T) {
		r := &request{From: rig.Host}
		r.command.Ext.Set("properties", string(rig.Props("KEYS=k UNIQ_KEY=u WMQ_TIMER_CANCEL=false")))
		props, _ := require.Value(r.asCancel())(t).command.Ext.Get("properties")
		require.EqualSlices(t, props, rig.Props("UNIQ_KEY=u-cancel WMQ_TIMER_CANCEL=true"))
		require.DeepEqual(t, require.Value(r.asCancel())(t).From, rig.Host)
	})
	t.Run("a send drops the keys and the transaction mark", func(t *testing.T) {
		r := &request{From: rig.Host}
		r.command.Ext.Set("properties", string(rig.Props("KEYS=k UNIQ_KEY=u WMQ_TIMER_CANCEL=false")))
		props, _ := require.Value(r.asSend(rig.Record("T", "", "KEYS=k UNIQ_KEY=u TRAN_MSG=true A=b"), "u-commit"))(t).command.Ext.Get("i")
		require.EqualSlices(t, props, rig.Props("A=b UNIQ_KEY=u-commit"))
	})
	t.Run("the system flag alone marks a half message", func(t *testing.T) {
		require.True(t, isHalf(&remoting.SendMessageRequest{SysFlag: message.SysFlagPrepared}))
	})
	t.Run("a batch's unkeyed messages go with its first key", func(t *testing.T) {
		b := batch{items: make([][]byte, 4), keys: []string{"", "x", "y", ""}}
		require.EqualSlices(t, b.split(new(request), strings.ToUpper)[0].positions, []int{0, 1, 3})
	})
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
		t.Run(state, func(t *testing.T) {
			g, s := open(t)
			g.Answer(remoting.ForwardRequest, framed(reply(0, "msgId=1")))
			g.Answer(remoting.SurveyKeys, map[string]any{"rank": []homes.Rank{homes.Draining, homes.Writable}[i/2]})
			require.NoError(t, errors.Join(g.State.Put(logstate.Drain, map[string]bool{"draining": state == "draining"}), s.opts.Drain.Start()))
			s.opts.Names = names{lags: state == "home, behind"}
			place := func(ex *remoting.Exchange) error {
				var h remoting.SendMessageRequest
				if err := h.Decode(&ex.Req.Ext); err != nil {
					return err
				}
				return s.Place(ex, &h, func(ex *remoting.Exchange) error {
					ex.Reply.Remark = "here"
					return nil
				})
			}
			torn := sendBatch(g, keyed)
			torn.command.Body = append(torn.command.Body, 0)
			for _, c := range []struct {
				name string
				*request
				away, draining string
			}{
				{"undelayed transaction with a timer key", send(g, "T", named+half), "must be sent to the key's owner, broker group b", "accepts no"},
				{"plain send", send(g, "T", ""), "here", "there"},
				{"retry with a timer key", send(g, "%RETRY%G", named), "here", "here"},
				{"undelayed send with a timer key", send(g, "T", named), "here", "there"},
				{"send with both keys", send(g, "T", named+keyed), "there", "there"},
				{"timer with a key", send(g, "T", named+"TIMER_DELAY_SEC=9"), "there", "there"},
				{"transactional timer with a key", send(g, "T", named+half+"TIMER_DELAY_SEC=9"), "here", "accepts no"},
				{"transaction with a dedup key", send(g, "T", keyed+half), "there", "there"},
				{"inherited transaction", send(g, "T", half+"PGROUP=other "+message.PropertyTransactionID+"=inherited"), "here", "there"},
				{"transactional cancel by ID", send(g, "T", half+"TIMER_DEL_UNIQKEY=u TIMER_DELAY_SEC=9"), "here", "accepts no"},
				{"repeating timer", send(g, "T", named+"WMQ_REPEAT=@daily WMQ_TIMER_KEEP=true"), "there", "there"},
				{"malformed batch", torn, "here", "there"},
				{"batch without keys", sendBatch(g, "", ""), "here", "there"},
				{"batch with a dedup key", sendBatch(g, "", keyed), "there", "there"},
				{"ordered batch", sendBatch(g, keyed+"__SHARDINGKEY=s"), "here", "there"},
			} {
				g.Step(c.name, func(t *testing.T) {
					assert.Contains(t, rig.Ask(t, place, c.command), " "+[]string{"here", "here", c.away, c.draining}[i])
				})
			}
			g.Step("only a draining group declines a forwarded send", func(t *testing.T) {
				require.Equal(t, require.Value(s.serveSend(t.Context(), send(g, "T", "")))(t) == nil, state == "draining")
			})
			g.Step("only a home that is up to date stores a keyed timer at once", func(t *testing.T) {
				await.Until(t, "the end of the sends", g.Tasks.Idle)
				ex := rig.Exchange(send(g, "T", named+"TIMER_DELAY_SEC=9").command)
				require.NoError(t, place(ex))
				require.Equal(t, ex.Deferred(), state != "home")
				await.Until(t, "the end of the send", g.Tasks.Idle)
			})
			g.Step("a forwarded cancel is stored even during a drain", func(t *testing.T) {
				cancel := send(g, "T", "TIMER_DEL_UNIQKEY=u")
				require.NoError(t, s.cancelAtOthers(t.Context(), cancel, "T"))
				require.ErrorContains(t, outcome(s.serveSend(t.Context(), cancel)), ": here")
			})
			g.Step("a keyed send is begun at most once here", func(t *testing.T) {
				begin, begun := s.opts.Begin, 0
				s.opts.Begin = func(c *remoting.Command, from netip.AddrPort) Answer {
					begun++
					return begin(c, from)
				}
				require.Value(s.sendKeyed(t.Context(), send(g, "T", named), "T", "k"))(t)
				assert.AtMost(t, begun, 1, "a key's home needs no cancel")
			})
			g.Step("a batch is rejected if its keys have another home", func(t *testing.T) {
				require.Equal(t, rig.Err(s.beginAtHome(sendBatch(g, keyed), "T")(t.Context())) == errRehomed, i >= 2)
			})
		})
	}
}

func TestServe_FitsTheQueueAndPassesRefusalsOn(t *testing.T) {
	g, s := open(t)
	g.Step("a queue ID beyond the topic is wrapped and a negative one kept", func(t *testing.T) {
		for sent, want := range map[int64]string{5: "0", -1: "-1"} {
			r := send(g, "T", "WMQ_TIMER_KEY=k")
			r.Cancelled = true
			r.command.Ext.ReplaceInt("e", sent)
			require.ErrorContains(t, outcome(s.serveSend(t.Context(), r)), ": here")
			queue, _ := r.command.Ext.Get("e")
			require.Equal(t, string(queue), want)
		}
	})
	g.Step("a refusal is returned as the response", func(t *testing.T) {
		s.opts.Names = names{err: remoting.Errorf(remoting.SystemBusy, "there")}
		require.DeepEqual(t, require.Value(s.serve(t.Context(), new(request), framed(&send(g, "T", "WMQ_TIMER_KEY=k").command).Frame))(t), framed(reply(remoting.SystemBusy)))
	})
	g.Step("Resend stores a plain send here", func(t *testing.T) {
		require.ErrorContains(t, outcome(s.Resend(t.Context(), framed(&send(g, "T", "").command).Frame, rig.Host)), ": here")
	})
	g.Step("the end of a transaction is handled here only if no other group takes it", func(t *testing.T) {
		require.NoError(t, g.Members.Update(t.Context(), "T", []string{"down"}, nil))
		for code, want := range map[int32]string{remoting.Success: ": there", remoting.TopicNotExist: ": there", remoting.SystemError: ": here"} {
			g.Answer(remoting.ForwardRequest, framed(reply(code)))
			require.ErrorMatches(t, outcome(s.endElsewhere(t.Context(), new(request))), want, "b answers code %d", code)
		}
	})
}

func TestRecall_AsksEachGroupOnceThatMayHaveInheritedTheMessage(t *testing.T) {
	g, s := open(t)
	require.NoError(t, g.State.Put(logstate.Outbox, map[string]any{"until": map[string]int64{"gone": clock.Never}}))
	require.NoError(t, g.Members.Forget(t.Context(), "gone"))
	r := new(request)
	g.Step("each group is noted as asked", func(t *testing.T) {
		require.ErrorContains(t, outcome(s.recall(t.Context(), r)), "0: here") // b does not know the request
		require.EqualSlices(t, r.Via, []string{"a", "gone", "b"})
	})
	g.Step("a noted group is not asked again", func(t *testing.T) {
		g.Answer(remoting.ForwardRequest, rig.ErrFailed)
		require.ErrorContains(t, outcome(s.recall(t.Context(), r)), "0: here")
	})
	g.Step("a group that fails is named", func(t *testing.T) {
		require.ErrorContains(t, outcome(s.recall(t.Context(), new(request))), "may have moved to broker group b")
	})
	g.Step("an early delivery and a failed search are reported", func(t *testing.T) {
		s.opts.Recalls = recalls{timer.ErrTooLate}
		require.ErrorContains(t, outcome(s.recall(t.Context(), new(request))), "has been delivered")
		s.opts.Recalls = recalls{rig.ErrFailed}
		require.ErrorContains(t, outcome(s.recall(t.Context(), new(request))), "cannot tell")
	})
	g.Step("a local refusal is final", func(t *testing.T) {
		s.opts.Begin = func(*remoting.Command, netip.AddrPort) Answer {
			return func(context.Context) (*remoting.Command, error) { return reply(remoting.NoPermission), nil }
		}
		require.ErrorContains(t, outcome(s.recall(t.Context(), new(request))), "code 16")
	})
}

func TestJoin_AnswersInTheOrderOfTheBatch(t *testing.T) {
	const dropped, offsets, firsts = remoting.FieldDuplicates, remoting.FieldQueueOffsets, remoting.FieldFirstIDs
	whole := part{answer: require.Value(join([]*part{
		{positions: []int{0, 3}, answer: reply(0, "msgId=a,d", "queueOffset=7", "queueId=2")},
		{positions: []int{1}, answer: reply(0, "msgId=b", "queueOffset=1", dropped+"=1", "transactionId=B")},
		{positions: []int{2, 5}, answer: reply(0, "msgId=c,f", offsets+"=9,3", dropped+"=1", firsts+"=,F")},
		{positions: []int{4}, answer: reply(0, "msgId=e", "queueOffset=5", "transactionId=E")},
	}, 6))(t)}
	for name, want := range map[string]string{"msgId": "a,b,c,d,e,f", offsets: "7,1,9,8,5,3", dropped: "2", firsts: ",B,,,,F", "queueId": "2"} {
		assert.Equal(t, whole.field(name), want, name)
	}
}

func TestCancelByID_NeedsEachGroupThatMayHoldTheMessage(t *testing.T) {
	g, s := open(t)
	cancel := func() error { return s.cancelAtOthers(t.Context(), send(g, "T", "TIMER_DEL_UNIQKEY=u"), "T") }
	refusedHere := func(ex *remoting.Exchange) error { return s.placeCancel(ex, "T", nil) }
	g.Step("a stranger that rejects the signature is skipped and logged once", func(t *testing.T) {
		g.Answer(remoting.ForwardRequest, errors.New("check signature failed."))
		require.NoError(t, errors.Join(cancel(), cancel()))
		require.Equal(t, g.Logged("not forwarded"), 1)
	})
	g.Step("a member that is down fails the cancel", func(t *testing.T) {
		require.NoError(t, g.Members.Update(t.Context(), "T", []string{"down"}, nil))
		require.ErrorMatches(t, cancel(), "code 14: .*group down")
	})
	g.Step("an unlisted member still counts", func(t *testing.T) {
		g.Route.QueueDatas = nil // the name server has forgotten the members
		require.Contains(t, rig.Ask(t, refusedHere, send(g, "T", "").command), ": here")
	})
	g, s = open(t)
	g.Step("an unreadable outbox fails cancels and recalls", func(t *testing.T) {
		require.NoError(t, g.State.Put(logstate.Outbox, "unreadable"))
		require.ErrorContains(t, cancel(), "cannot unmarshal")
		require.ErrorContains(t, outcome(s.recall(t.Context(), new(request))), "cannot unmarshal")
	})
	g.Step("a receiver of moved messages must answer", func(t *testing.T) {
		require.NoError(t, g.State.Put(logstate.Outbox, map[string]any{"until": map[string]int64{"receiver": clock.Never}}))
		require.ErrorMatches(t, cancel(), "code 14: .*group receiver")
	})
	g.Step("an unlisted receiver still counts", func(t *testing.T) {
		g.Route.QueueDatas = nil
		require.Contains(t, rig.Ask(t, refusedHere, send(g, "T", "").command), ": here")
	})
}

func TestCancelByID_SaysWhenItMayHaveMissedARescheduledMessage(t *testing.T) {
	const props, unknown = "TIMER_DEL_UNIQKEY=u TIMER_DELAY_SEC=60", "cannot tell whether the cancellation has reached"
	g, s := open(t)
	g.Route.QueueDatas = nil
	s.opts.Recalls = recalls{rig.ErrFailed}
	s.opts.Begin = func(*remoting.Command, netip.AddrPort) Answer {
		return func(context.Context) (*remoting.Command, error) { return reply(remoting.Success, "msgId=a"), nil }
	}
	place := func(ex *remoting.Exchange) error { return s.placeCancel(ex, "T", nil) }
	assert.Contains(t, rig.Ask(t, place, send(g, "T", props).command), unknown)
	forwarded := send(g, "T", props)
	forwarded.Via = []string{"b"}
	_, err := s.serveSend(t.Context(), forwarded)
	assert.ErrorContains(t, err, unknown)
	_, err = s.serveSend(t.Context(), send(g, "T", "TIMER_DELAY_SEC=60"))
	assert.NoError(t, err, "an ordinary send")

	s.opts.Recalls = recalls{store.ErrIndexDisabled}
	assert.NoError(t, s.cancelRescheduled(t.Context(), forwarded), "without a key index")

	late, cancel := context.WithCancel(t.Context())
	cancel()
	s.opts.Recalls = searchesUnlessLate{recalls{rig.ErrFailed}}
	assert.ErrorContains(t, s.cancelRescheduled(late, forwarded), unknown)
	forwarded.command.Flag |= remoting.FlagOneway
	assert.NoError(t, s.cancelRescheduled(late, forwarded), "a oneway cancel has no time limit")
}

type searchesUnlessLate struct{ recalls }

func (searchesUnlessLate) CancelRescheduled(ctx context.Context, _, _ string) error { return ctx.Err() }

// recalls completes every recall and cancel with err.
type recalls struct{ err error }

func (r recalls) CancelsMayMiss() bool                                    { return r.err != nil }
func (r recalls) CancelRescheduled(context.Context, string, string) error { return r.err }

func (recalls) RecallsMayMiss() bool                                  { return false }
func (r recalls) Recall(context.Context, *message.RecallHandle) error { return r.err }
