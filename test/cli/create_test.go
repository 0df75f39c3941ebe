package cli

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestTopicsCreate_Perm(t *testing.T) {
	t.Parallel()
	name := suite.Name(t, "topic")
	create := func(want string, flags ...string) {
		t.Helper()
		o := run(t, append([]string{"topics", "create", name}, flags...)...)
		require.Equal(t, o.code, 0, "%v: %+v", flags, o)
		if got := topics(t)[name]; got.Perm != want || got.WriteQueues != 2 {
			t.Errorf("%v: got %+v, want %s and two queues", flags, got, want)
		}
	}
	create("r", "--queues", "2", "--perm", "r")
	create("r")
	create("none", "--perm", "none")
	create("w", "--perm", "w")
	dial(t).MustSend(t, wire.Send{Topic: name, Body: []byte("x")})
	create("rw", "--perm", "rw")
}

func TestGroupsCreate_Start(t *testing.T) {
	t.Parallel()
	name := suite.Name(t, "topic")
	c := dial(t)
	c.MustCreateTopic(t, name, 1)
	suite.Eventually(t, patience, "the topic has a route", func() bool { return run(t, "topics", name).code == 0 })
	for range 5 {
		c.MustSend(t, wire.Send{Topic: name, Body: []byte("x")})
	}
	c.Settle(t, name, 0, 5)
	for start, want := range map[string]int64{"earliest": 0, "1h": 0, "latest": 5} {
		group := suite.Name(t, start)
		o := run(t, "groups", "create", group, "--topic", name, "--start", start)
		require.Equal(t, o.code, 0, "%s: %+v", start, o)
		o = run(t, "groups", "create", group, "--topic", name, "--start", "latest")
		assert.Contains(t, o.stdout+o.stderr, "keeps its offsets", "%s, repeated: %+v", start, o)
		var seen struct {
			Groups []struct {
				Queues []struct{ Committed, Lag int64 }
			}
		}
		must(t, &seen, "lag", group)
		if queues := seen.Groups[0].Queues; len(queues) != 1 || queues[0].Committed != want || queues[0].Lag != 5-want {
			t.Errorf("%s: got %+v, want the offset %d", start, queues, want)
		}
	}
}
