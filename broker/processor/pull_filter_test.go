package processor_test

import (
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// putWith stores a record of T with a property a.
func (l *lab) putWith(a, body string) { l.putRecord("T", 0, properties("a", a), body) }

func bySQL(expression string) ext { return ext{"expressionType": "SQL92", "subscription": expression} }

func TestPullBySQL(t *testing.T) {
	var verdicts filter.Verdicts
	l := parallelLab(t, func(o *processor.PullOptions) { o.Verdicts = &verdicts })
	for i, a := range []string{"1", "10", "abc", "3.5"} {
		l.putWith(a, strconv.Itoa(i))
	}
	l.put("T", 0, "", "4")
	for expression, bodies := range map[string]string{"a > 2": "1", "a IS NULL": "4", "a NOT IN ('abc')": "0 1 3", "TRUE": "0 1 2 3 4"} {
		wantPulled(t, l.pull(&conn{}, 0, bySQL(expression)), remoting.Success, "FOUND", 5, 0, 5, strings.Fields(bodies)...)
	}
	wantPulled(t, l.pull(&conn{}, 0, bySQL("b > 1")), remoting.PullRetryImmediately, "NO_MATCHED_MESSAGE", 5, 0, 5)
	wantVerdicts(t, &verdicts, map[string]float64{"true": 10, "false": 6, "null": 7, "failed": 2})
}

func wantVerdicts(t *testing.T, verdicts *filter.Verdicts, want map[string]float64) {
	t.Helper()
	registry := prometheus.NewRegistry()
	require.NoError(t, verdicts.Register(registry))
	families := require.Value(registry.Gather())(t)
	got := map[string]float64{}
	for _, m := range families[0].GetMetric() {
		got[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
	}
	assert.True(t, maps.Equal(got, want), "verdicts %v, want %v", got, want)
}

func TestPullBySQL_IsBounded(t *testing.T) {
	l := parallelLab(t)
	for i := range 1000 {
		l.putWith(strconv.Itoa(i/900), "x")
	}
	pull := func(offset int64) *remoting.Command {
		c := &conn{id: 1}
		require.Equal(t, l.pull(c, offset, bySQL("a > 0")), nil, "the event loop has examined a backlog")
		return answered(t, c)
	}
	wantPulled(t, pull(0), remoting.PullRetryImmediately, "NO_MATCHED_MESSAGE", 800, 0, 1000)
	reply := pull(800)
	wantPulled(t, reply, remoting.Success, "FOUND", 932, 0, 1000, strings.Split(strings.Repeat("x", 32), "")...)
}

func TestPullBySQL_OfTheHeartbeat(t *testing.T) {
	l := parallelLab(t)
	l.putWith("1", "0")
	l.putWith("2", "1")
	join := func(expressionType, expression string, version int64) {
		s := &client.Subscription{Topic: "T", Expression: expression, ExpressionType: expressionType, Version: version}
		s.Compile()
		l.clients.Heartbeat(&conn{id: 99}, &client.Beat{ClientID: "me", Consumers: []client.Consumer{{
			Group: "g", MessageModel: client.Clustering, Subscriptions: []*client.Subscription{s},
		}}})
	}
	pull := func() *remoting.Command { return l.pull(&conn{}, 0, ext{"sysFlag": "0", "subscription": ""}) }
	join("SQL92", "a = 2", 1)
	wantPulled(t, pull(), remoting.Success, "FOUND", 2, 0, 2, "1")
	join("SQL92", "a = 2 AND", 2)
	wantReply(t, pull(), remoting.FilterDataNotExist, "The broker's consumer filter data is not exist!Your expression may be wrong! "+
		`parse the consumer's subscription failed: sql: "a = 2 AND" is not a valid SQL92 expression: a value is expected at position 10`)
	join("REGEX", "a", 3)
	wantReply(t, pull(), remoting.FilterDataNotExist, "")
}

func TestPullBySQL_WithoutPropertyFilters(t *testing.T) {
	l := parallelLab(t, func(o *processor.PullOptions) { o.PropertyFilter = func() bool { return false } })
	const remark = "The broker does not support consumer to filter message by SQL92"
	wantReply(t, l.pull(&conn{}, 0, bySQL("a > 1")), remoting.SystemError, remark)
	wantReply(t, l.pull(&conn{}, 0, bySQL("a >")), remoting.SystemError, remark)
	wantReply(t, l.pull(&conn{}, 0, bySQL("")), remoting.SubscriptionParseFailed, "")
}

func TestHeldPullBySQL_IsWokenByProperties(t *testing.T) {
	l := parallelLab(t)
	l.putWith("1", "0")
	c := &conn{id: 1}
	change := held(20, "").with(bySQL("a = 7"))
	require.Equal(t, l.pull(c, 1, change), nil, "answered at once")
	l.putWith("1", "1")
	l.putWith("abc", "2")
	l.put("T", 0, "", "3")
	require.Equal(t, l.polls.Waiting(), 1, "are held, want 1: what is not wanted wakes nobody")
	l.putWith("7", "4")
	wantPulled(t, answered(t, c), remoting.Success, "FOUND", 5, 0, 5, "4")
}

// The event loop does not evaluate an expression of hundreds of terms, so any message wakes the held pull.
func TestPullBySlowSQL_IsReadElsewhere(t *testing.T) {
	l := parallelLab(t)
	l.putWith("1", "0")
	l.putWith("7", "1")
	c := &conn{id: 1}
	change := held(20, "").with(bySQL("a = 7" + strings.Repeat(" OR a = 8", 100)))
	require.Equal(t, l.pull(c, 0, change), nil, "answered by the event loop")
	wantPulled(t, answered(t, c), remoting.Success, "FOUND", 2, 0, 2, "1")
	require.Equal(t, l.pull(c, 2, change), nil, "not held at the end")
	require.Equal(t, l.polls.Waiting(), 1, "held")
	l.putWith("1", "2")
	wantPulled(t, answered(t, c), remoting.PullRetryImmediately, "NO_MATCHED_MESSAGE", 3, 0, 3)
}

func TestPullOfAMemberWithAnotherSubscription(t *testing.T) {
	t.Parallel()
	for profile, want := range map[string]string{"": "a", "5.5.0": "b"} {
		l := newLab(t, func(o *processor.PullOptions) { o.Differences, _ = difference.NewSet(profile) })
		l.put("T", 0, "a", "a")
		l.put("T", 0, "b", "b")
		first := l.joinOn(&conn{id: 1}, client.Clustering, "T", "a", 9000)
		l.joinOn(&conn{id: 2}, client.Clustering, "T", "b", 9)
		first.take()
		wantPulled(t, l.pull(first, 0, ext{"sysFlag": "0", "subVersion": "9000"}), remoting.Success, "FOUND", 2, 0, 2, want)
	}
}
