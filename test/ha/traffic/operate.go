package traffic

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The kinds of subjects. A session's subjects have one name.
const (
	topicKind    = "topic"
	messagesKind = "messages of a topic" // their number, which starts again when the topic is made anew
	offsetKind   = "reset"
	groupKind    = "group"
	userKind     = "user"
	settingKind  = "setting"
)

// settings are keys of the group whose large values do not affect the traffic.
var settings = []string{
	"timerCongestNumEachSlot", "maxTransferBytesOnMessageInMemory", "maxTransferBytesOnMessageInDisk", "channelExpiredTimeout",
}

// OperatorConf returns the keys that operators need on every broker. They allow users without access control.
func OperatorConf() group.Conf {
	return group.Conf{
		"authenticationMetadataProvider":       "org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider",
		"innerClientAuthenticationCredentials": `{"accessKey":"brokers","secretKey":"a secret of the test"}`,
	}
}

// AwaitChanges waits until an operator has got through the whole script, which ends with a setting.
func (t *Traffic) AwaitChanges() {
	t.tb.Helper()
	last := func(c history.Change) bool { return c.Acknowledged && c.Kind == settingKind }
	t.brokers.Await("acknowledged changes", func() error {
		var done bool
		t.update(func(h *history.History) { done = slices.ContainsFunc(h.Changes, last) })
		if !done {
			return fmt.Errorf("the clients' last errors:%s", t.lastErrors())
		}
		return nil
	})
}

// startOperators starts one operator that follows the route, and one that stays with each broker.
func (t *Traffic) startOperators() {
	routed := &operator{Traffic: t, every: 60 * time.Millisecond, routed: true}
	t.producers.start("operator", t.route.master, routed.operate)
	for _, b := range t.brokers.Brokers {
		o := &operator{Traffic: t, every: 700 * time.Millisecond}
		t.producers.start("operator at "+b.Name, fixed(t.others.ctx, b.Addr), o.operate)
	}
}

// operator changes things that only its current session uses. A failure ends the session, so nothing overwrites the
// changes that were acknowledged just before a fault.
type operator struct {
	*Traffic
	every  time.Duration
	routed bool
	// settingTurn chooses the setting. It moves on after a session that has changed one.
	settingTurn int
	settingUsed bool
}

// request is a change, with the values that it gives to subjects.
type request struct {
	code   int32
	header map[string]string
	body   string
	values map[history.Subject]string
}

// operate is a session.
func (o *operator) operate(_ context.Context, c *wire.Conn) (func(context.Context) error, error) {
	if o.settingUsed {
		o.settingTurn, o.settingUsed = o.settingTurn+1, false
	}
	name := fmt.Sprint("operated-", o.serial.Add(1))
	var script []request
	return func(ctx context.Context) error {
		pause(ctx, o.every)
		if len(script) == 0 {
			script = o.script(name)
		}
		next := script[0]
		script = script[1:]
		return o.change(ctx, c, next)
	}, nil
}

func (o *operator) change(ctx context.Context, c *wire.Conn, r request) error {
	began := time.Now()
	_, err := call(ctx, c, int(r.code), r.header, []byte(r.body))
	ended := time.Now()
	o.update(func(h *history.History) {
		for subject, value := range r.values {
			h.Changes = append(h.Changes, history.Change{
				Subject: subject, Value: value, Began: began, Ended: ended, Acknowledged: err == nil,
			})
		}
	})
	if err == nil && r.code == remoting.UpdateBrokerConfig {
		o.settingUsed = true
	}
	return err
}

// script returns the life of a user, a group and a topic. Each life has other values.
func (o *operator) script(name string) []request {
	type values = map[history.Subject]string
	type header = map[string]string
	of := func(kind string) history.Subject { return history.Subject{Kind: kind, Name: name} }
	serial := o.serial.Add(1)
	retries, queueCount := fmt.Sprint(serial), int(1+serial%7)
	topic := wire.Topic{Name: name, Read: queueCount, Write: queueCount, Perm: wire.ReadWrite}
	send := wire.Send{Topic: name}.Header()
	user := func(code int32, status string) request {
		body := fmt.Sprintf(`{"username":%q,"password":"password","userStatus":%q}`, name, status)
		return request{code, header{"username": name}, body, values{of(userKind): status}}
	}
	reset := func(offset string) request {
		return request{remoting.InvokeBrokerToResetOffset, header{
			"topic": name, "group": name, "queueId": "0", "offset": offset, "timestamp": "-1", "isForce": "true",
		}, "", values{of(offsetKind): offset}}
	}
	script := []request{
		user(remoting.AuthCreateUser, "enable"),
		{wire.UpdateSubscriptionGroup, nil, fmt.Sprintf(`{"groupName":%q,"retryMaxTimes":%s}`, name, retries), values{of(groupKind): retries}},
		{wire.CreateTopic, topic.Header(), "", values{of(topicKind): fmt.Sprint(queueCount)}},
		{wire.SendMessageV2, send, "first", values{of(messagesKind): "1"}},
		{wire.SendMessageV2, send, "second", values{of(messagesKind): "2"}},
		reset("2"),
		user(remoting.AuthUpdateUser, "disable"),
		reset("1"),
		{remoting.DeleteTopicInBroker, header{"topic": name}, "", values{of(topicKind): "", of(messagesKind): "0", of(offsetKind): ""}},
		{remoting.AuthDeleteUser, header{"username": name}, "", values{of(userKind): ""}},
		{remoting.DeleteSubscriptionGroup, header{"groupName": name}, "", values{of(groupKind): ""}},
	}
	if o.routed {
		key, value := settings[o.settingTurn%len(settings)], strconv.FormatInt(1_000_000+serial, 10)
		setting := history.Subject{Kind: settingKind, Name: key}
		script = append(script, request{remoting.UpdateBrokerConfig, nil, key + "=" + value, values{setting: value}})
	}
	return script
}
