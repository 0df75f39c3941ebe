package cli

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

type topic struct {
	Name, Kind, Perm, Type  string
	ReadQueues, WriteQueues int
	Messages                int64
}

func topics(t *testing.T, args ...string) map[string]topic {
	t.Helper()
	var list []topic
	must(t, &list, append([]string{"topics"}, args...)...)
	table := make(map[string]topic)
	for _, row := range list {
		table[row.Name] = row
	}
	return table
}

func TestTopics(t *testing.T) {
	t.Parallel()
	name := suite.Name(t, "topic")
	fails(t, exitNotFound, "not found", "topics", name)
	run(t, "topics", "create", name, "--queues", "2", "--type", "DELAY")
	suite.Eventually(t, patience, "the topic has a route", func() bool { return run(t, "topics", name).Code == 0 })
	c := dial(t)
	for range 3 {
		c.MustSend(t, wire.Send{Topic: name, QueueID: 1, Body: []byte("x")})
	}
	c.Settle(t, name, 1, 3)
	assert.Equal(t, topics(t)[name], topic{Name: name, Kind: "user", Perm: "rw", Type: "DELAY", ReadQueues: 2, WriteQueues: 2, Messages: 3})
	assert.Equal(t, topics(t)["TBW102"], topic{}, "a topic of the system without --all")
	assert.Equal(t, topics(t, "--all")["TBW102"].Kind, "system", "TBW102 is of kind")
	fails(t, 1, "--yes", "topics", "delete", name)
	o := run(t, "topics", "delete", name, "--yes")
	assert.Equal(t, o.Code, 0, "delete: %+v", o)
	assert.Equal(t, topics(t)[name], topic{}, "the deleted topic")
	fails(t, exitRefused, "code ", "topics", "create", "bad^name")
}

func TestTopics_ForPeople(t *testing.T) {
	t.Parallel()
	name := suite.Name(t, "topic")
	dial(t).MustCreateTopic(t, name, 3)
	suite.Eventually(t, patience, "the topic has a route", func() bool { return run(t, "topics", name).Code == 0 })
	o := run(t, "topics", name)
	assert.True(t, strings.Count(o.Stdout, "broker-a") == 3 && strings.HasPrefix(o.Stdout, "BROKER"), "printed\n%s", o.Stdout)
}

func TestTopicsCreate_Perm(t *testing.T) {
	t.Parallel()
	name := suite.Name(t, "topic")
	create := func(want string, flags ...string) {
		t.Helper()
		o := run(t, append([]string{"topics", "create", name}, flags...)...)
		require.Equal(t, o.Code, 0, "%v: %+v", flags, o)
		got := topics(t)[name]
		assert.True(t, got.Perm == want && got.WriteQueues == 2, "%v: got %+v, want %s and two queues", flags, got, want)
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
	dial(t).Fill(t, name, 5)
	suite.Eventually(t, patience, "the topic has a route", func() bool { return run(t, "topics", name).Code == 0 })
	for start, want := range map[string]int64{"earliest": 0, "1h": 0, "latest": 5} {
		group := suite.Name(t, start)
		o := run(t, "groups", "create", group, "--topic", name, "--start", start)
		require.Equal(t, o.Code, 0, "%s: %+v", start, o)
		o = run(t, "groups", "create", group, "--topic", name, "--start", "latest")
		assert.Contains(t, o.Stdout+o.Stderr, "keeps its offsets", "%s, repeated: %+v", start, o)
		if queues := lag(t, group).Queues; len(queues) != 1 || queues[0].Committed != want || queues[0].Lag != 5-want {
			t.Errorf("%s: got %+v, want the offset %d", start, queues, want)
		}
	}
}
