package client_test

import (
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

// TestDifferentSubscriptionsAreWarnedOf: once for each pair, naming both members.
func TestDifferentSubscriptionsAreWarnedOf(t *testing.T) {
	t.Parallel()
	log, hook := test.NewNullLogger()
	r := rig.Made(client.New(client.Options{WireClock: clock.NewVirtual(0), Log: log}))
	a, b, c := &conn{id: 1}, &conn{id: 2}, &conn{id: 3}
	for _, step := range []struct {
		name string
		do   func()
		want logrus.Fields // of the warning; nil: none
	}{
		{name: "a alone", do: func() { r.Heartbeat(a, beat("a", sub("T", "x || y", 1))) }},
		{name: "b the same, in another order", do: func() { r.Heartbeat(b, beat("b", sub("T", "y||x", 2))) }},
		{name: "b changes its mind", do: func() { r.Heartbeat(b, beat("b", sub("T", "z", 3))) }},
		{name: "a finds b's", do: func() { r.Heartbeat(a, beat("a", sub("T", "x || y", 1))) }, want: logrus.Fields{
			"group": "g", "topic": "T", "clientId": "b", "subscription": "TAG z", "otherClientId": "a", "otherSubscription": "TAG x || y"}},
		{name: "b again", do: func() { r.Heartbeat(b, beat("b", sub("T", "z", 3))) }},
		{name: "a again", do: func() { r.Heartbeat(a, beat("a", sub("T", "x || y", 1))) }},
		{name: "c has another topic", do: func() { r.Heartbeat(c, beat("c", sub("U", "*", 1))) }, want: logrus.Fields{
			"group": "g", "topic": "T", "clientId": "a", "subscription": "TAG x || y", "otherClientId": "c", "otherSubscription": "no subscription"}},
		{name: "c leaves", do: func() { r.ConnClosed(c) }},
		{name: "a without c", do: func() { r.Heartbeat(a, beat("a", sub("T", "x || y", 1))) }},
		{name: "a alone again", do: func() { r.ConnClosed(b); r.Heartbeat(a, beat("a", sub("T", "w", 9))) }},
	} {
		hook.Reset()
		step.do()
		entries := hook.AllEntries()
		require.Len(t, entries, min(len(step.want), 1), step.name)
		for key, want := range step.want {
			assert.Equal(t, entries[0].Data[key], want, "%s: %s", step.name, key)
		}
	}
}

func TestSubscriptionsAreRemembered(t *testing.T) {
	t.Parallel()
	dir := persist.At(t.TempDir())
	start := func() *client.Registry {
		r := rig.Made(client.New(client.Options{WireClock: clock.NewVirtual(0), Log: testlog.Quiet(), Config: dir}))
		r.Start()
		return r
	}
	remembered := func(r *client.Registry, group, topic string) string {
		if s := r.Remembered([]byte(group), []byte(topic)); s != nil {
			assert.True(t, s.Filter != nil, "%s of %s has no filter", topic, group)
			return s.Expression
		}
		return ""
	}
	r := start()
	r.Heartbeat(&conn{id: 1}, beat("a", sub("T", "x", 1), sub("U", "*", 1)))
	r.Heartbeat(&conn{id: 1}, beat("a", sub("T", "y", 2)))
	require.NoError(t, r.Close())
	r = start()
	got := remembered(r, "g", "T") + " " + remembered(r, "g", "U") + remembered(r, "g", "V") + remembered(r, "h", "T")
	assert.Equal(t, got, "y *", "remembered after a restart")
	r.DeleteGroup("g")
	require.NoError(t, r.Close())
	r = start()
	assert.Equal(t, remembered(r, "g", "T"), "", "remembered of a deleted group")
	require.NoError(t, r.Close())
}

func TestSubscriptions_AFailedSaveIsRepeatedAtTheStop(t *testing.T) {
	t.Parallel()
	r := rig.New(t)
	opts := client.Options{WireClock: r.Clock, Log: r.Log, Config: r.Config}
	clients := rig.Made(client.New(opts))
	clients.Start()
	r.Disk.Full.Store(true)
	clients.Heartbeat(&conn{id: 1}, beat("a", sub("T", "x", 1)))
	await.Until(t, "a failed save", func() bool {
		r.Advance(1000)
		return r.Logged("cannot save subscriptions") > 0
	})
	r.Disk.Full.Store(false)
	r.Must(clients.Close())
	r.Is(rig.Made(client.New(opts)).Remembered([]byte("g"), []byte("T")) != nil, true)
}
