package ha

import (
	"errors"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// newPair returns broker 1 leading, and broker 2 in sync with it.
func newPair(t testing.TB, settings Settings, changes ...func(*store.Options)) (a *arbiter, one, two *node) {
	a = new(arbiter)
	one = newNode(t, 1, changes...).lead(a.elect(1, settings))
	two = newNode(t, 2, changes...).follow(one)
	one.awaitSet(1, 2)
	return a, one, two
}

func TestInSync_ShrinksOnlyWithTheController(t *testing.T) {
	t.Parallel()
	a, one, two := newPair(t, Settings{})
	a.down.Store(true)
	assert.True(t, one.fill(3).server.Unanimous(), "a healthy group needs its controller")
	asked := a.asked.Load()
	require.NoError(t, two.stop())
	put := one.send(10)
	await.Until(t, "the master asks in vain", func() bool { return a.asked.Load() > asked+1 })
	one.holdsBack(put)
	assert.False(t, one.server.Unanimous(), "unanimous without the slave")
	a.down.Store(false)
	put.want(t, store.PutOK)
}

func TestInSync_UnansweredProposal_Counts(t *testing.T) {
	t.Parallel()
	var a arbiter
	a.mute.Store(true)
	one := newNode(t, 1).lead(a.elect(1, Settings{}))
	two := newNode(t, 2).follow(one)
	await.Until(t, "the controller has added the slave", func() bool { return len(a.members()) == 2 })
	require.NoError(t, two.stop())
	await.Until(t, "the slave is gone", func() bool { return len(one.server.Status().Replicas) == 0 })
	put := one.send(10)
	one.holdsBack(put)
	a.mute.Store(false)
	put.want(t, store.PutOK)
}

func TestInSync_TooFew_RefusesClients(t *testing.T) {
	t.Parallel()
	a, one, two := newPair(t, Settings{MinInSyncReplicas: 2})
	require.NoError(t, two.try(one.master, ClientOptions{Learner: true}))
	await.Until(t, "the master misses its slave", func() bool { return one.server.Status().Present == 1 })
	one.send(10).want(t, store.NotEnoughReplicas)
	own := sent{message.Record{Topic: "T", Body: []byte("due"), Internal: true}, make(store.Results, 1)}
	one.store.Put(&own.Record, own.done)
	one.holdsBack(own)
	two.follow(one)
	own.want(t, store.PutOK)
	assert.Equal(t, a.asked.Load(), 1, "the master has proposed this many sets; the slave had every acknowledged record all the time")
}

func TestInSync_FrozenSlave_Leaves(t *testing.T) {
	t.Parallel()
	var a arbiter
	one := newNode(t, 1).lead(a.elect(1, Settings{}))
	w := one.dial()
	require.NoError(t, errors.Join(w.writeHello(hello{brokerID: 2}), w.writeHello(hello{brokerID: 2}), w.writeReport(0)))
	one.awaitSet(1, 2)
	put := one.send(10)
	one.holdsBack(put)
	one.server.Tune(patient(Settings{AllAck: true, MaxLag: time.Millisecond}))
	put.want(t, store.PutOK)
	one.awaitSet(1)
}

func TestClient_FormerMaster_LosesItsTail(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		shared, tail, later int
		unwritten           bool // the new master goes on in the old epoch's name, as RocketMQ does
	}{
		"by epochs":                   {5, 3, 9, false},
		"nothing shared":              {0, 3, 9, false},
		"unwritten, longer master":    {5, 40, 60, true},
		"unwritten, shorter master":   {20, 40, 2, true},
		"unwritten, nothing shared":   {0, 20, 30, true},
		"unwritten, master is silent": {5, 3, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, one, two := newPair(t, Settings{})
			shared := one.fill(c.shared).store.LogEnd()
			a.down.Store(true)
			require.NoError(t, two.stop())
			for range c.tail {
				one.send(777)
			}
			one.reopen()
			opts := a.elect(2, Settings{})
			if c.unwritten {
				opts.Term.Epoch = 1
			}
			two.lead(opts).fill(c.later)
			two.master.Native, two.master.Epoch = !c.unwritten, 2
			one.follow(two).equals(two)
			at, ok := one.store.Rewound()
			assert.True(t, ok && at == shared, "cut at %d (%v), want %d", at, ok, shared)
			assert.EqualSlices(t, one.epochs.List(), two.epochs.List(), "epochs")
		})
	}
}

func TestClient_WrongMaster_CutsNothing(t *testing.T) {
	t.Parallel()
	a, one, two := newPair(t, Settings{})
	one.fill(40)
	two.lead(a.elect(2, Settings{})).fill(1).reopen()
	end := two.store.LogEnd()
	assert.ErrorContains(t, two.try(one.master, ClientOptions{}), "reached epoch 2", "a deposed master")
	stranger := newNode(t, 3).lead(a.elect(3, Settings{}))
	for _, records := range []int{0, 60} {
		err := two.try(stranger.fill(records).master, ClientOptions{})
		assert.ErrorIs(t, err, ErrDiverged, "a master with another log of %d records: %v", records, err)
	}
	two.reopen()
	assert.Equal(t, two.store.LogEnd(), end, "the log ends at")
}

func TestGroup_MovesFromPlainToControllerMode(t *testing.T) {
	t.Parallel()
	one := newNode(t, 1).lead(ServerOptions{}).fill(20)
	two := newNode(t, 2).follow(one)
	two.equals(one)
	one.reopen()
	one.lead(new(arbiter).elect(1, Settings{})).fill(5)
	two.follow(one).equals(one)
	newNode(t, 3).follow(one).equals(one)
	one.awaitSet(1, 2, 3)
}

// AllocsPerRun counts the whole process: the put, both ends of the connection and the slave's store.
func TestReplication_AllocatesNothing(t *testing.T) {
	_, one, _ := newPair(t, Settings{}, withFiles(4<<20), func(o *store.Options) { o.ConsumeQueueFileSize = 0 })
	rec, done := message.Record{Topic: "T", Body: make([]byte, 128)}, make(store.Results, 1)
	if n := testing.AllocsPerRun(2000, func() {
		one.store.Put(&rec, done)
		<-done
	}); n != 0 {
		t.Errorf("%v allocations per message", n)
	}
}

// rocketMQEpochs was written by RocketMQ 5.5.0.
const rocketMQEpochs = "2\n334643754\n1-0\n2-467873\n"

func TestEpochFile(t *testing.T) {
	t.Parallel()
	for text, valid := range map[string]bool{
		rocketMQEpochs: true, "\ufeff2\r\n334643754\r\n1-0\r\n2-467873": true, "2\n0\n1-0\n2-467873\n\n": true,
		"2\n334643754\n1-0\n2-467874\n": false, "2\n0\n1-0\n": false, "2\n0\n2-0\n1-5\n": false, "1\n0\n1--5\n": false, "1": false,
	} {
		list, err := parseEpochs(text)
		if valid != (err == nil) || valid && string(formatEpochs(list)) != rocketMQEpochs {
			t.Errorf("%q: %v, %v", text, list, err)
		}
	}
}

func TestEpochs_KeepEmptyOnesUntilTheirFilesExpire(t *testing.T) {
	t.Parallel()
	var a arbiter
	n := newNode(t, 1)
	for _, records := range []int{0, 40, 0} {
		n.lead(a.elect(1, Settings{})).fill(records).reopen()
	}
	end := n.store.LogEnd()
	assert.EqualSlices(t, n.epochs.List(), []Epoch{{Epoch: 1}, {Epoch: 2, EndOffset: end}, {Epoch: 3, StartOffset: end, EndOffset: end}})
	assert.Error(t, n.epochs.begin(2), "an old epoch began again")
	n.expire()
	require.NoError(t, n.epochs.begin(4))
	assert.Equal(t, n.epochs.List()[0].Epoch, 2, "after retention: %v", n.epochs.List())
}
