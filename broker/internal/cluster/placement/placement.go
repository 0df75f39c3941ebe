package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/internal/admit/inherited"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/drain"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/homes"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/transfer"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/broker/transaction"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/metrics"
	"github.com/wheelmq/wheelmq/remoting"
)

// timeout is below the clients' default of three seconds, so that a client learns why a send has failed.
const timeout = 2500 * time.Millisecond

// An Answer waits for the reply to a request that has begun.
type Answer func(context.Context) (*remoting.Command, error)

// Names makes sends with a key wait for the table of keys; see timer.Service.
type Names interface {
	NameReady(topic string, props []byte, crowded bool) bool
	AwaitName(ctx context.Context, topic string, props []byte) error
	NameOnlyLags(topic string, props []byte) bool
	AwaitEnqueuer(ctx context.Context) bool
}

// Options configure a Service.
type Options struct {
	Topics *topic.Table
	// KeyOf is timer.Admission.KeyOf.
	KeyOf func(props []byte) (key string, once bool)
	// Undelayed is timer.Admission.Undelayed.
	Undelayed func(props []byte, bornMs int64) bool
	// CancelsByID is timer.Admission.CancelsByID.
	CancelsByID func(props []byte) bool
	Names       Names
	Halves      *transaction.Service
	Recalls     Recalls
	// Waits reports whether answers wait for the disk or for slaves.
	Waits func() bool
	// Begin serves a request on this broker, even if another group is the home. It does not wait for the disk or for slaves.
	Begin func(request *remoting.Command, from netip.AddrPort) Answer
	// BeginPart serves a part of a batch like a client's send, without rights and rates. appended means that the
	// handler has called NoteAppended.
	BeginPart func(frame []byte, from netip.AddrPort) (_ Answer, appended bool)
	Homes     *homes.Service
	Drain     *drain.Service
	Transfer  *transfer.Service
	Peers     *peers.Directory
	Members   *peers.Members
	Tasks     *tasks.Group
	Log       logrus.FieldLogger
	Metrics   prometheus.Registerer

	Differences *difference.Set
}

// Service is safe for concurrent use.
type Service struct {
	opts               Options
	forwarded, dropped atomic.Int64
	held               heldAnswers
	strangers          sync.Map   // the groups that cancelAt has warned of
	searching          tasks.Lock // see cancelRescheduled
}

// New returns a Service.
func New(opts Options) (*Service, error) {
	s := &Service{opts: opts, searching: tasks.NewLock()}
	return s, metrics.Register(opts.Metrics, "placement",
		metrics.Counter("wheelmq_forwarded_to_groups_total", "Sends and recalls that were passed on to another broker group.", s.forwarded.Load),
		metrics.Counter("wheelmq_forwarded_oneway_dropped_total", "Oneway sends that did not reach their broker group.", s.dropped.Load),
	)
}

// Routes returns the request that brings another group's client request.
func (s *Service) Routes() []remoting.Route {
	return []remoting.Route{{
		Code: remoting.ForwardRequest, Name: "FORWARD_REQUEST", Does: remoting.Cooperates, Handler: peers.Handler(s.opts.Tasks, s.serve),
		Since: "WheelMQ", Test: "internal/app/node/keys_test.go",
	}}
}

// A request is a client's request, detached from the connection. On the wire, the client's frame follows the JSON.
type request struct {
	From netip.AddrPort `json:"from"`
	Via  []string       `json:"via,omitempty"` // the groups that have served a recall or a cancel by ID
	// Cancelled means that the key's home has stored the cancel, so any group may store the message.
	Cancelled bool `json:"cancelled,omitempty"`

	command remoting.Command
}

type response struct {
	Frame []byte `json:"frame,omitempty"` // of the reply; none if the group is not the key's home
}

func detach(ex *remoting.Exchange) (*request, error) {
	r := &request{From: ex.Conn.RemoteAddr()}
	err := remoting.Decode(remoting.AppendCommand(nil, &ex.Req), &r.command)
	if !IsPart(ex) {
		r.command.Flag &^= FlagPart // a client must not claim it
	}
	return r, err
}

// Draining reports whether Place must see every send, and not only the sends that may have a key.
func (s *Service) Draining() bool { return s.opts.Drain.Draining() }

// Place serves a send whose topic exists, and never waits. The handler store stores a send on this broker.
func (s *Service) Place(ex *remoting.Exchange, h *remoting.SendMessageRequest, store remoting.Handler) (err error) {
	name := string(h.Topic)
	if s.opts.CancelsByID(h.Properties) && !isHalf(h) && !isBatch(h, ex.Req.Code) && HasHomes(s.opts.Topics, name) {
		return s.placeCancel(ex, name, store)
	}
	ready := s.opts.Names.NameReady(name, h.Properties, s.opts.Tasks.Crowded())
	lags := !ready && s.mayHold(ex) && s.opts.Names.NameOnlyLags(name, h.Properties)
	if !ready && !lags && s.undelayed(h) { // a later send would overtake one that waits
		ready = s.opts.Names.NameReady(name, h.Properties, true)
	}
	storeNow := func() {
		err = store(ex)
		if lags && err == nil {
			s.hold(ex)
		}
	}
	if (ready || lags) && !s.Draining() && s.opts.Tasks.Idle() && s.opts.Homes.Sole(name, storeNow) {
		return err
	}
	if b := s.batchOf(&ex.Req, h); b != nil {
		return s.placeBatch(ex, name, b, store)
	}
	key, once := s.keyOf(name, h, ex.Req.Code)
	_, derived := topic.GroupOf(name)
	switch {
	case derived, key == "" && !s.Draining():
		return store(ex)
	case isHalf(h) && s.dedupKey(name, h.Properties) == "":
		return s.placeHalf(ex, name, key, once, store)
	case key == "":
		queue := strconv.Itoa(int(h.QueueID))
		order := fmt.Sprint(name, "\x01", queue, "\x01", ex.Conn.ID())
		return s.later(ex, order, func(ctx context.Context, r *request) (*remoting.Command, error) {
			return s.sendAway(ctx, r, name, queue)
		})
	}
	order := keyOrder(name, key)
	if (ready || lags) && !s.opts.Tasks.Waiting(order) && s.opts.Homes.Here(name, key, storeNow) {
		return err
	}
	return s.later(ex, order, func(ctx context.Context, r *request) (*remoting.Command, error) {
		return s.sendKeyed(ctx, r, name, key)
	})
}

// keyOrder keeps the requests with one key in order, even if the client does not wait for answers.
func keyOrder(name, key string) string { return name + "\x00" + key }

// keyOf returns the key that decides where a send is stored, or "". A timer key wins over a dedup key: duplicates have
// the same timer key, and so the same home. Any group can take a batch with timer keys apart.
func (s *Service) keyOf(name string, h *remoting.SendMessageRequest, code int32) (key string, once bool) {
	if isBatch(h, code) || !HasHomes(s.opts.Topics, name) {
		return "", false
	}
	key, once = s.opts.KeyOf(h.Properties)
	if key == "" || message.PropertyText(h.Properties, message.PropertyTimerKey) == "" {
		key = cmp.Or(s.dedupKey(name, h.Properties), key)
	}
	return key, once
}

// HasHomes reports whether the keys of a topic have homes. The queues of a static topic belong to their brokers.
func HasHomes(topics *topic.Table, name string) bool {
	_, derived := topic.GroupOf(name)
	return !derived && topics.Mappings()[name] == nil
}

func isHalf(h *remoting.SendMessageRequest) bool {
	if send := (inherited.Send{Properties: h.Properties, ProducerGroup: h.ProducerGroup}); send.Transaction() {
		return false
	}
	value, _ := message.PropertyGet(h.Properties, message.PropertyTransactionPrepared)
	prepared, _ := strconv.ParseBool(string(value)) // anything else is false
	return prepared || h.SysFlag&message.SysFlagTransactionMask == message.SysFlagPrepared
}

// placeHalf stores a half message here, because the producer ends the transaction here. A key that the commit makes
// pending is sent home afterwards. A transaction that cancels or keeps a key begins at the home, where its commit is atomic.
func (s *Service) placeHalf(ex *remoting.Exchange, name, key string, once bool, store remoting.Handler) (err error) {
	switch {
	case s.Draining():
		return remoting.Errorf(remoting.ServiceNotAvailable, "broker group %s is being drained and accepts no new transactions", s.opts.Peers.Self)
	case !once:
		return store(ex)
	case s.opts.Homes.Here(name, key, func() { err = store(ex) }):
		return err
	}
	return s.later(ex, "", func(ctx context.Context, r *request) (*remoting.Command, error) {
		home, answer, err := s.storeIfHome(ctx, r, name, key)
		if err != nil || answer != nil {
			return answer, err
		}
		return nil, remoting.Errorf(remoting.ServiceNotAvailable,
			"a transaction that cancels or keeps a key, or has one and no delay, must be sent to the key's owner, broker group %s", home)
	})
}

// later answers a request off the event loop.
func (s *Service) later(ex *remoting.Exchange, order string, serve func(context.Context, *request) (*remoting.Command, error)) error {
	r, err := detach(ex)
	if err != nil {
		return err
	}
	// The time counts from now: a client that has given up may have sent a newer message through another broker.
	limit, cancel := calllimit.Context(context.Background(), timeout)
	err = s.opts.Tasks.Answer(ex, order, func(ctx context.Context, reply *remoting.Reply) error {
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		answer, err := serve(limit, r)
		if err == nil {
			reply.CopyFrom(answer)
		}
		return s.reportOneway(r, err)
	})
	if err != nil {
		cancel()
	}
	return s.reportOneway(r, err)
}

// reportOneway logs the 1st, 2nd, 4th, 8th, ... failure of a oneway request, which no client will see. It returns err.
func (s *Service) reportOneway(r *request, err error) error {
	if err == nil || !r.command.IsOneway() {
		return err
	}
	if n := s.dropped.Add(1); bits.OnesCount64(uint64(n)) == 1 {
		s.opts.Log.WithError(err).WithFields(logrus.Fields{"client": r.From, "dropped": n}).
			Warn("dropping a oneway send that has not reached its broker group")
	}
	return err
}

func (s *Service) sendAway(ctx context.Context, r *request, name, queue string) (*remoting.Command, error) {
	group, err := s.opts.Drain.Target(ctx, name, queue)
	if err != nil {
		return nil, remoting.Errorf(remoting.ServiceNotAvailable, "broker group %s is being drained: %v", s.opts.Peers.Self, err)
	}
	answer, err := s.forward(ctx, group, r)
	if err != nil {
		return nil, remoting.Errorf(codeOf(err), "broker group %s is being drained: %v", s.opts.Peers.Self, err)
	}
	if answer == nil {
		return nil, remoting.Errorf(remoting.ServiceNotAvailable, "broker group %s does not accept sends to topic %s", group, name)
	}
	return answer, nil
}

func (s *Service) sendHome(ctx context.Context, r *request, name, key string) (*remoting.Command, error) {
	for {
		home, answer, err := s.storeIfHome(ctx, r, name, key)
		if err != nil || answer != nil {
			return answer, err
		}
		answer, err = s.forward(ctx, home, r)
		switch {
		case answer != nil:
			return answer, nil
		case err != nil && !errors.Is(err, peers.ErrUnsupported):
			return nil, remoting.Errorf(codeOf(err), "the key's owner is %v", peers.Explain(err))
		}
		s.opts.Homes.Doubt(name, key, home)
	}
}

// storeIfHome returns the key's home. If this group is the home, it also stores the send and returns the answer.
func (s *Service) storeIfHome(ctx context.Context, r *request, name, key string) (home string, answer *remoting.Command, err error) {
	var h remoting.SendMessageRequest
	if h.Decode(&r.command.Ext) == nil && !s.opts.Homes.Elsewhere(name, key) {
		if err := s.opts.Names.AwaitName(ctx, name, h.Properties); err != nil {
			return "", nil, err
		}
	}
	var await Answer
	home, err = s.opts.Homes.Place(ctx, name, key, func() { await = s.beginAtHome(r, name) })
	if err != nil {
		return "", nil, remoting.Errorf(remoting.ServiceNotAvailable, "another broker group may hold the key: %v", peers.Explain(err))
	}
	if await != nil {
		answer, err = await(ctx)
	}
	return home, answer, err
}

var errRehomed = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: "the owners of the batch's keys have changed"}

// beginAtHome begins a send under the view that makes this group the home of its key, or of a batch's first key.
func (s *Service) beginAtHome(r *request, name string) Answer {
	var h remoting.SendMessageRequest
	if h.Decode(&r.command.Ext) == nil {
		if b := s.batchOf(&r.command, &h); b != nil && !s.opts.Homes.AllHere(name, b.placing()) {
			return func(context.Context) (*remoting.Command, error) { return nil, errRehomed }
		}
	}
	return s.opts.Begin(&r.command, r.From)
}

// codeOf returns ServiceNotAvailable only if nothing can have been stored. Clients retry both codes.
func codeOf(err error) int32 {
	if errors.Is(err, peers.ErrNoMaster) {
		return remoting.ServiceNotAvailable
	}
	return remoting.SystemError
}

// forward returns a group's answer, or nil if the request does not belong there.
func (s *Service) forward(ctx context.Context, group string, r *request) (*remoting.Command, error) {
	var got response
	err := s.opts.Peers.Call(ctx, group, remoting.ForwardRequest, r, remoting.AppendCommand(nil, &r.command), &got)
	if err != nil || got.Frame == nil {
		return nil, err
	}
	s.forwarded.Add(1)
	answer := new(remoting.Command)
	if err := remoting.Decode(got.Frame, answer); err != nil {
		return nil, err
	}
	return answer, nil
}

var sendCodes = []int32{remoting.SendMessage, remoting.SendMessageV2, remoting.SendBatchMessage}

// serve is the other side of forward.
func (s *Service) serve(ctx context.Context, r *request, frame []byte) (got response, err error) {
	if err := remoting.Decode(frame, &r.command); err != nil {
		return got, err
	}
	r.command.Flag &^= FlagPart // the other group has checked only its own limits
	ctx, cancel := calllimit.Context(ctx, timeout)
	defer cancel()
	var answer *remoting.Command
	switch code := r.command.Code; {
	case slices.Contains(sendCodes, code):
		answer, err = s.serveSend(ctx, r)
	case code == remoting.RecallMessage:
		answer, err = s.recall(ctx, r)
	case code == remoting.EndTransaction:
		answer, err = s.endHere(ctx, r)
	default:
		return got, fmt.Errorf("request code %d cannot be forwarded", code)
	}
	if refused, ok := errors.AsType[*remoting.Error](err); ok {
		answer, err = &remoting.Command{Code: refused.Code, Remark: refused.Remark}, nil
	}
	if answer != nil {
		got.Frame = remoting.AppendCommand(nil, answer)
	}
	return got, err
}

func (s *Service) serveSend(ctx context.Context, r *request) (*remoting.Command, error) {
	var h remoting.SendMessageRequest
	if err := h.Decode(&r.command.Ext); err != nil {
		return nil, err
	}
	name := string(h.Topic)
	config := s.opts.Topics.GetString(name)
	key := s.firstKey(&r.command, &h)
	if r.Cancelled {
		key = ""
	}
	if config == nil || (key == "" && s.Draining() && r.Via == nil) {
		return nil, nil
	}
	queueID := topic.QueueFor(config, max(h.QueueID, 0))
	for _, field := range [...]string{"e", "queueId"} {
		if _, ok := r.command.Ext.Get(field); ok && h.QueueID >= 0 {
			r.command.Ext.ReplaceInt(field, int64(queueID))
		}
	}
	if key != "" {
		_, answer, err := s.storeIfHome(ctx, r, name, key)
		return answer, err
	}
	answer, err := s.opts.Begin(&r.command, r.From)(ctx)
	if err == nil && refusal(answer) == nil && s.opts.CancelsByID(h.Properties) {
		err = s.cancelRescheduled(ctx, r)
	}
	return answer, err
}
