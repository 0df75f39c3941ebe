package election

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

var groupA = remoting.BrokerGroup{ClusterName: "DefaultCluster", BrokerName: "broker-a"}

// sample has the master 1, the in-sync set 1, 2, 3, and 4 outside it.
func sample() *Group {
	return &Group{
		Name: groupA.BrokerName, Cluster: groupA.ClusterName, LastID: 4, Master: 1, MasterEpoch: 5, InSync: []int64{1, 2, 3},
		InSyncEpoch: 7, Members: map[int64]Member{1: {"a", "a;1"}, 2: {"b", "b;1"}, 3: {"c", "c;1"}, 4: {"d", "d;1"}},
	}
}

type rule = func(*Group, View) error

func claim(id int64, code string) rule {
	return func(g *Group, _ View) error {
		return g.ApplyID(&remoting.ApplyBrokerIDRequest{BrokerGroup: groupA, BrokerID: id, CheckCode: code})
	}
}

func start(id int64, cluster string) rule {
	req := remoting.RegisterReplicaRequest{BrokerGroup: remoting.BrokerGroup{ClusterName: cluster}, BrokerID: id, BrokerAddress: "a"}
	return func(g *Group, _ View) error { return g.Register(&req) }
}

func propose(master int64, masterEpoch, epoch int32, ids ...int64) rule {
	req := remoting.AlterSyncStateSetRequest{MasterBrokerID: master, MasterEpoch: masterEpoch}
	return func(g *Group, v View) error {
		return g.Alter(&req, remoting.SyncStateSet{Members: ids, Epoch: epoch}, v)
	}
}

func repeated(ids ...int64) rule {
	req := remoting.AlterSyncStateSetRequest{MasterBrokerID: 1, MasterEpoch: 5, Repeated: true}
	return func(g *Group, v View) error { return g.Alter(&req, remoting.SyncStateSet{Members: ids, Epoch: 7}, v) }
}

func elect(req remoting.ElectMasterRequest, unclean bool) rule {
	return func(g *Group, v View) error { return g.Elect(&req, v, unclean) }
}

func vote(id int64, designate bool) rule {
	return elect(remoting.ElectMasterRequest{BrokerID: id, DesignateElect: designate}, false)
}

func force(id int64) rule {
	return elect(remoting.ElectMasterRequest{BrokerID: id, DesignateElect: true, Force: true}, false)
}

func unclean(id int64) rule {
	return elect(remoting.ElectMasterRequest{BrokerID: id, DesignateElect: id != ByController}, true)
}

// without applies a rule to a group that has no master in an epoch. It undoes that if the rule refuses.
func without(epoch int32, r rule) rule {
	return func(g *Group, v View) error {
		g.Master, g.MasterEpoch = NoMaster, epoch
		err := r(g, v)
		if err != nil && g.MasterEpoch == epoch {
			g.Master, g.MasterEpoch = 1, 5
		}
		return err
	}
}

func forget(ids string, living bool) rule {
	return func(g *Group, v View) error {
		return g.Clean(&remoting.CleanBrokerDataRequest{BrokerIDs: ids, CleanLiving: living}, v)
	}
}

func TestRules(t *testing.T) {
	up := sign{alive: true, leased: true}
	data, more := sign{alive: true, confirmed: true, maxOffset: 8}, sign{alive: true, confirmed: true, maxOffset: 9}
	all := View{1: up, 2: up, 3: up, 4: up}
	for name, c := range map[string]struct {
		rule rule
		view View
		code int32
		want string // members, master/epoch, set/epoch; empty if unchanged
	}{
		"a new id":            {claim(5, "e;1"), nil, 0, "5 1/5 [1 2 3]/7"},
		"a repeated claim":    {claim(2, "b;1"), nil, 0, ""},
		"a taken id":          {claim(2, "b;2"), nil, 2014, ""},
		"no check code":       {claim(5, ""), nil, 2005, ""},
		"id 0":                {claim(0, "e;1"), nil, 2014, ""},
		"a long check code":   {claim(5, strings.Repeat("x", 301)), nil, 2005, ""},
		"the longest code":    {claim(5, strings.Repeat("x", 300)), nil, 0, "5 1/5 [1 2 3]/7"},
		"an id beyond int32":  {claim(1<<31, "e;1"), nil, 2014, ""},
		"a stranger starts":   {start(5, groupA.ClusterName), all, 2010, ""},
		"another cluster":     {start(2, "other"), all, 2005, ""},
		"the master restarts": {start(1, groupA.ClusterName), all, 0, "4 0/6 [1 2 3]/7"},
		"a slave restarts":    {start(2, groupA.ClusterName), all, 0, "4 1/5 [1 2 3]/7"},

		"a smaller set":        {propose(1, 5, 7, 2, 1, 2), all, 0, "4 1/5 [1 2]/8"},
		"the same set":         {propose(2, 0, 0, 3, 2, 1), all, 2013, ""},
		"a slave's set":        {propose(2, 0, 0, 2), all, 2002, ""},
		"an old master epoch":  {propose(1, 4, 0, 1), all, 2000, ""},
		"an old set epoch":     {propose(1, 5, 6, 1), all, 2001, ""},
		"an unknown member":    {propose(1, 5, 7, 1, 9), all, 2003, ""},
		"a dead member":        {propose(1, 5, 7, 1, 2), View{1: up}, 2006, ""},
		"a dead member, again": {repeated(1, 2), View{1: up}, 2006, "4 1/5 [1 2 3]/8"},
		"without the master":   {propose(1, 5, 7, 2), all, 2013, ""},

		"a lease may last":     {vote(2, false), View{1: {leased: true}, 2: up}, 2011, ""},
		"designated":           {vote(3, true), all, 0, "4 3/6 [3]/8"},
		"designated, behind":   {vote(4, true), all, 2012, ""},
		"designated, dead":     {vote(3, true), View{1: up}, 2012, ""},
		"designated, nobody":   {vote(-1, true), all, 2012, ""},
		"an outsider asks":     {vote(4, false), View{4: up}, 2012, ""},
		"a member is expected": {vote(2, false), View{2: up, 3: {expected: true}}, 2012, ""},
		"nobody is left":       {vote(-1, false), View{4: up}, 2004, "4 0/6 [1 2 3]/7"},
		"still nobody":         {without(5, vote(-1, false)), nil, 2004, ""},
		"a set of no master":   {without(5, propose(NoMaster, 5, 7, 2)), all, 2002, ""},
		"a later master epoch": {propose(1, 6, 7, 1), all, 2000, ""},
		"a later set epoch":    {propose(1, 5, 8, 1), all, 2001, ""},
		"epoch before offset":  {vote(2, false), View{2: {alive: true, maxOffset: 9}, 3: {alive: true, epoch: 5}}, 0, "4 3/6 [3]/8"},
		"offsets 3 GiB apart":  {vote(2, false), View{2: up, 3: {alive: true, maxOffset: 3 << 30, priority: 9}}, 0, "4 3/6 [3]/8"},
		"an answer first":      {vote(2, false), View{2: more, 3: {alive: true, answered: true, maxOffset: 1}}, 0, "4 3/6 [3]/8"},
		"priority":             {vote(2, false), View{2: {alive: true, priority: 1}, 3: up}, 0, "4 3/6 [3]/8"},
		"a log's later epoch":  {vote(2, false), View{2: up, 4: {epoch: 20}}, 0, "4 2/21 [2]/8"},

		"a winner that keeps the set":  {vote(2, false), View{2: {alive: true, keepsSetFrom: 4}}, 0, "4 2/6 [1 2 3]/8"},
		"in larger groups only":        {vote(2, false), View{2: {alive: true, keepsSetFrom: 5}}, 0, "4 2/6 [2]/8"},
		"empty, but it answers":        {vote(2, false), View{2: {alive: true, answered: true}, 3: data}, 0, "4 3/6 [3]/8"},
		"empty, an outsider has data":  {vote(2, false), View{2: up, 4: data}, 2012, ""},
		"empty, the master had data":   {vote(2, false), View{1: {confirmed: true}, 2: up}, 2012, ""},
		"empty, the master is unknown": {vote(2, false), View{1: {unheard: true}, 2: up}, 2012, ""},
		"empty and designated":         {vote(2, true), View{1: data, 2: up}, 2012, ""},
		"empty, an outsider is away":   {vote(2, false), View{2: up, 4: {confirmed: true, unheard: true}}, 0, "4 2/6 [2]/8"},
		"first, an epoch but no log":   {without(0, vote(2, false)), View{2: data, 3: {alive: true, epoch: 1}}, 0, "4 2/2 [2]/8"},
		"unclean, an empty outsider":   {unclean(ByController), View{1: {confirmed: true}, 4: up}, 2004, "4 0/6 [1 2 3]/7"},

		"first, all empty":            {without(0, vote(2, false)), all, 0, "4 2/1 [2]/8"},
		"first, the longest log":      {without(0, vote(2, false)), View{2: up, 3: data, 4: more}, 0, "4 4/1 [4]/8"},
		"first, topics but no log":    {without(0, vote(2, false)), View{2: up, 3: {alive: true, topics: 1}}, 0, "4 3/1 [3]/8"},
		"first, the data is away":     {without(0, vote(2, false)), View{2: up, 3: {maxOffset: 1}}, 2012, ""},
		"first, designated but empty": {without(0, vote(2, true)), View{2: up, 3: data}, 2012, ""},
		"forced":                      {without(5, force(4)), View{1: {maxOffset: 9}, 4: data}, 0, "4 4/6 [4]/8"},
		"forced, another has more":    {without(5, force(4)), View{3: more, 4: data}, 2012, ""},
		"forced, it keeps no set":     {force(2), View{2: {alive: true, keepsSetFrom: 3}}, 0, "4 2/6 [2]/8"},
		"first, a stranger asks":      {without(0, vote(9, false)), nil, 2012, ""},
		"first, the latest epoch":     {without(0, vote(2, false)), View{2: more, 3: {alive: true, epoch: 1, maxOffset: 1}}, 0, "4 3/2 [3]/8"},
		"unclean, a member first":     {unclean(ByController), View{2: data, 4: more}, 0, "4 2/6 [2]/8"},
		"unclean, designated":         {unclean(4), View{2: up, 4: {alive: true, keepsSetFrom: 3}}, 0, "4 4/6 [4]/8"},
		"forced, dead":                {without(5, force(4)), nil, 2012, ""},
		"forced against another log":  {force(4), View{1: more, 4: data}, 0, "4 4/6 [4]/8"},

		"forget the dead":    {forget("3; 4", false), View{1: up}, 0, "2 1/5 [1 2]/8"},
		"forget the living":  {forget("3", false), all, 2009, ""},
		"forget a used name": {forget("", false), View{4: up}, 2009, ""},
		"forget a lease":     {forget("1", false), View{1: {leased: true}}, 2009, ""},
		"forget an outsider": {forget("4", false), View{4: {leased: true}}, 0, "3 1/5 [1 2 3]/7"},
		"forget by force":    {forget("1", true), all, 0, "3 0/6 [2 3]/8"},
		"forget the set":     {forget("1;2;3", true), nil, 2009, ""},
		"forget a typo":      {forget("3,4", false), nil, 2009, ""},
		"forget a stranger":  {forget("9", false), nil, 2009, ""},
		"forget all":         {forget("", false), nil, 0, "0 0/6 []/8"},
	} {
		g, got := sample(), ""
		err := c.rule(g, c.view)
		if !reflect.DeepEqual(g, sample()) {
			got = fmt.Sprintf("%d %d/%d %v/%d", len(g.Members), g.Master, g.MasterEpoch, g.InSync, g.InSyncEpoch)
		}
		assert.Equal(t, client.Code(err), c.code, "%s: %v", name, err)
		assert.Equal(t, got, c.want, "%s: %v", name, err)
	}
}

// Each story runs in steps of 100 ms, with a timeout of 30 steps.
func TestLiveness_WhenTheMasterIsReplaced(t *testing.T) {
	const never = 1000
	for name, c := range map[string]struct {
		lastBeat, closes, leads int
		stall, deaf             [2]int
		want                    int
	}{
		"healthy":                         {lastBeat: never, want: never},
		"silent":                          {lastBeat: 50, want: 80},
		"killed":                          {lastBeat: 50, closes: 51, want: 51},
		"killed with the leader":          {lastBeat: 50, closes: 51, leads: 55, want: 55},
		"only the old leader heard it":    {lastBeat: 50, leads: 200, want: 230},
		"no leader has heard it":          {leads: 200, want: 230},
		"closed long before the term":     {lastBeat: 50, closes: 51, leads: 200, want: 230},
		"the controller was frozen":       {lastBeat: 50, stall: [2]int{60, 85}, want: 115},
		"the controller was cut off":      {lastBeat: 50, deaf: [2]int{51, 300}, want: 330},
		"cut off from a group that lives": {lastBeat: never, deaf: [2]int{51, 300}, want: never},
	} {
		l, g, step := NewLiveness(), sample(), 1
		g.MasterTimeoutMs = 3000
		at := func(step int) time.Time { return time.UnixMilli(int64(step) * 100) }
		during := func(span [2]int) bool { return span[0] <= step && step < span[1] }
		for ; step < never; step++ {
			if during(c.stall) {
				continue
			}
			for id := int64(3); id > 0 && !during(c.deaf) && (id > 1 || step <= c.lastBeat); id-- {
				who := remoting.BrokerIdentity{BrokerName: g.Name, BrokerID: id}
				l.Beat(remoting.ControllerHeartbeatRequest{BrokerIdentity: who, TimeoutMillis: 3000}, uint64(id), at(step))
			}
			if step == c.closes {
				l.ConnClosed(1, at(step))
			}
			if step >= c.leads && g.NeedsElection(l.View(g, at(c.leads), at(step)), false) {
				break
			}
		}
		assert.Equal(t, step, c.want, "%s: replaced at step", name)
	}
}

func TestElection_PassesOverALogThatHasShrunk(t *testing.T) {
	l, g, now := NewLiveness(), sample(), time.Now()
	g.Master, g.InSync = NoMaster, []int64{1, 2}
	report := func(id, end int64) {
		who := remoting.BrokerIdentity{BrokerName: g.Name, BrokerID: id}
		l.Beat(remoting.ControllerHeartbeatRequest{BrokerIdentity: who, MaxOffset: end, ConfirmOffset: end}, uint64(id), now)
	}
	want := func(when string, unclean bool, ids ...int64) {
		t.Helper()
		assert.EqualSlices(t, g.Candidates(l.View(g, now, now), unclean), ids, "%s: the candidates", when)
	}
	for id := range int64(2) {
		report(id+1, 900)
		l.ConnClosed(uint64(id+1), now)
	}
	report(2, 500)
	want("after a power cut", false)
	want("unclean", true, 2)
	l.ConnClosed(2, now)
	report(2, 500)
	want("after another restart", false)
	report(1, 800)
	l.Answered(g.Name, 2, remoting.EpochCache{MaxOffset: 500}, now)
	want("all are back", false, 1, 2)
	l.ConnClosed(1, now)
	g.InSync = []int64{1}
	want("outside the set", false)
	g.InSync = []int64{1, 2}
	want("admitted again", false, 2)
	l.ConnClosed(2, now)
	report(2, 100)
	want("after another power cut", false)
	who := remoting.BrokerIdentity{BrokerName: g.Name, BrokerID: 2}
	l.Beat(remoting.ControllerHeartbeatRequest{BrokerIdentity: who, Epoch: 6, MaxOffset: 100}, 2, now)
	want("it has copied from a later master", false, 2)
	l.ConnClosed(2, now)
	report(2, 50)
	want("it has lost only unconfirmed records", false, 2)
}

func TestGroup_RemembersItsMembers(t *testing.T) {
	g := &Group{Name: "a", Members: map[int64]Member{}}
	assert.Error(t, claim(2, "b;1")(g, nil), "the first id is 1")
	assert.NoError(t, errors.Join(claim(1, "old;1")(g, nil), claim(3, "c;1")(g, nil), claim(2, "b;1")(g, nil)))
	assert.Error(t, start(1, "other")(g, nil))
	assert.NoError(t, start(1, groupA.ClusterName)(g, nil))
	assert.NoError(t, forget("3", false)(g, nil))
	assert.False(t, g.NeedsElection(View{1: {alive: true}}, true), "a broker asks for the first election")
	assert.NoError(t, vote(1, false)(g, View{1: {alive: true, timeoutMs: 7}}))
	assert.DeepEqual(t, g.Members, map[int64]Member{1: {"a", "old;1"}, 2: {"b", "b;1"}})
	assert.Equal(t, g.LastID, 3)
	assert.Equal(t, g.MasterTimeoutMs, 7)
	for id := int64(3); id <= 65; id++ {
		assert.Equal(t, claim(id, "x;1")(g, nil) == nil, id <= 64, id)
	}
	assert.False(t, g.keepsSet(sign{keepsSetFrom: 4}), "the members have three addresses")
}

func TestAdopt_TakesOnlyASoundDescription(t *testing.T) {
	for master, sound := range map[int64]bool{NoMaster: true, 4: true, 1: false} {
		from, g := sample(), Group{Name: groupA.BrokerName}
		from.Master, from.InSync = master, []int64{2, 4}
		twice := from.Describe(nil)
		twice.NotInSyncReplicas[1].BrokerID = 2
		assert.ErrorContains(t, g.Adopt(twice), "distinct")
		assert.Equal(t, g.Adopt(from.Describe(nil)) == nil, sound, master)
		assert.Equal(t, reflect.DeepEqual(g.Describe(nil), from.Describe(nil)), sound, master)
		assert.Equal(t, g.LastID == 4, sound, master)
	}
	for want, spoil := range map[string]func(*Group){
		"addresses":    func(g *Group) { g.Members[4] = Member{} },
		"above 0":      func(g *Group) { g.Members[0] = g.Members[1] },
		"master epoch": func(g *Group) { g.MasterEpoch = 0 },
		"in-sync set":  func(g *Group) { g.Master, g.InSync = NoMaster, nil },
	} {
		from, g := sample(), Group{Name: "a"}
		spoil(from)
		assert.ErrorContains(t, g.Adopt(from.Describe(nil)), want)
		assert.ErrorContains(t, forget("", true)(&g, nil), "has registered")
	}
}

func TestLiveness_FollowsABrokersConnections(t *testing.T) {
	l, g, now := NewLiveness(), sample(), time.Unix(100, 0)
	beat := remoting.ControllerHeartbeatRequest{ConfirmOffset: 1, TimeoutMillis: 500, ElectionPriority: 2, KeepsSetFrom: 3, Topics: 4}
	beat.BrokerName, beat.BrokerID = g.Name, 1
	l.Beat(beat, 1, now.Add(-time.Second)) // its end is never noticed
	l.Beat(beat, 2, now)
	l.Beat(beat, 3, now)
	assert.False(t, l.ConnClosed(2, now), "one of two")
	assert.True(t, l.ConnClosed(3, now), "the last")
	assert.False(t, l.ConnClosed(9, now), "a stranger's")
	assert.True(t, g.NeedsElection(l.View(g, now, now), false))
	l.Beat(beat, 4, now)
	l.Answered(g.Name, 1, remoting.EpochCache{MaxOffset: 9, EpochList: []remoting.EpochEntry{{Epoch: 6}, {Epoch: 5}}}, now)
	assert.Equal(t, l.View(g, now, now)[1], sign{
		alive: true, leased: true, answered: true, confirmed: true, epoch: 6, maxOffset: 9, timeoutMs: 500, priority: 2, keepsSetFrom: 3, topics: 4,
	})
	assert.False(t, l.View(g, now, now.Add(settleTime))[2].expected)
	assert.False(t, l.View(g, now, now.Add(answerTime))[1].answered)
	for ms, want := range map[int64]time.Duration{0: 10 * time.Second, 1 << 62: time.Hour} {
		beat.TimeoutMillis = ms
		assert.Equal(t, (&pulse{ControllerHeartbeatRequest: beat}).timeout(), want)
	}
	assert.False(t, l.View(g, now, now).LooksEmpty(1) || l.View(g, now, now).LooksEmpty(2), "one has a log, and one is dead")
	l.Retain(func(string, int64) bool { return false }, now)
	assert.Equal(t, len(l.groups), 0)
}
