package node_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

const waitsForSlaves = "wait until the slaves have the last"

// pull checks the code of a pull, and the offset at which the consumer goes on.
func (m *member) pull(offset int, code int32, next int) {
	m.t.Helper()
	reply := m.want(code, "", remoting.PullMessage, fmt.Sprint(pullAt, offset), "")
	got, _ := reply.Ext.Get("nextBeginOffset")
	require.True(m.t, string(got) == fmt.Sprint(next), "a pull at %d goes on at %s, want %d", offset, got, next)
}

func (m *member) awaitSuccess(code int32, fields, body string) {
	m.t.Helper()
	await.Until(m.t, fmt.Sprint("request ", code), func() bool { return m.callAt(m.BrokerAddr(), "", code, fields, body).Code == 0 })
}

// restartWithTail leaves a master alone with the delivery of a timer, which the stopped slave lacks.
func restartWithTail(master, slave *member) {
	inAnHour := fmt.Sprintf(" i=TIMER_DELIVER_MS\x01%d\x02", time.Now().Add(time.Hour).UnixMilli())
	master.want(0, "", remoting.SendMessageV2, sendFields("T")+inAnHour, "due")
	slave.awaitFollowing(master)
	slave.stop()
	master.stop()
	master.wall = func() time.Time { return time.Now().Add(2 * time.Hour) }
	master.start(shortLease, "haMaxTimeSlaveNotCatchup=1000") // a lone master waits for both
	master.await("the delivery", func(s replica.Status) bool { return s.MaxOffset > s.ConfirmOffset })
	for _, end := range []func(){master.stop, func() { master.Crash() }} {
		end()
		master.start()
		master.awaitProblem(waitsForSlaves)
		master.pull(0, remoting.Success, 1)
		master.pull(1, remoting.ServiceNotAvailable, 1)
		master.pull(5, remoting.PullNotFound, 5)
	}
	for _, code := range []int32{remoting.GetMaxOffset, remoting.PopMessage, remoting.PeekMessage, remoting.ViewMessageByID} {
		master.want(remoting.ServiceNotAvailable, "", code, "topic=T queueId=0", "")
	}
}

func TestMaster_HidesWhatItsSlaveLacks(t *testing.T) {
	t.Parallel()
	pairs := map[string]func(*testing.T) (master, slave *member){
		"minInSyncReplicas": startPairWithTwoCopies,
		"inSyncReplicas": func(t *testing.T) (master, slave *member) {
			t.Parallel()
			master = startMember(t, "brokerRole=SYNC_MASTER", "inSyncReplicas=2")
			slave = master.startSlave(1)
			master.send("first")
			return master, slave
		},
	}
	for key, start := range pairs {
		for name, remedy := range map[string]func(master, slave *member){
			"the slave returns": func(_, slave *member) { slave.start() },
			"force":             func(master, _ *member) { require.NoError(master.t, master.promote(true)) },
			"one copy":          func(master, _ *member) { master.awaitSuccess(remoting.UpdateBrokerConfig, "", key+"=1") },
		} {
			t.Run(key+"/"+name, func(t *testing.T) {
				master, slave := start(t)
				restartWithTail(master, slave)
				remedy(master, slave)
				master.await("the whole log", func(s replica.Status) bool { return s.ConfirmOffset == s.MaxOffset })
				master.pull(1, remoting.Success, 2)
				if name == "force" {
					slave.start()
				}
				master.awaitSuccess(remoting.SendMessageV2, sendFields("T")+" i=TIMER_DELAY_MS\x011\x02", "next")
				master.awaitBodies("first", "due", "next")
			})
		}
	}
}

func startPairThatConfirmsNothing(t *testing.T) (a, b *member, controller string) {
	controller = startController(t, freeport.Addr(t)).ControllerAddr()
	a = join(t, controller, "minInSyncReplicas=2", "inSyncReplicas=3", "slaveTimeout=50")
	a.awaitProblem("1 of the required 2")
	b = join(t, controller, "minInSyncReplicas=2")
	a.await("two brokers in sync", func(s replica.Status) bool { return s.Writable && len(s.InSyncSet) == 2 })
	b.awaitFollowing(a)
	return a, b, controller
}

// The slave inherits a message and the creation of a topic.
func TestElected_InheritedRecordsActOnceASlaveHasThem(t *testing.T) {
	t.Parallel()
	a, b, controller := startPairThatConfirmsNothing(t)
	a.want(remoting.FlushSlaveTimeout, "", remoting.SendMessageV2, sendFields("T"), "unconfirmed")
	b.await("the log", func(s replica.Status) bool { return s.MaxOffset == a.status().MaxOffset })
	a.Crash()
	b.awaitProblem(waitsForSlaves)
	b.awaitBodies()
	c := join(t, controller, "slaveReadEnable=true")
	b.awaitWritable()
	b.pull(0, remoting.Success, 1)
	await.Until(t, "the topic and the message on the new slave", func() bool {
		return c.status().ConfirmOffset > 0 && c.callAt(c.BrokerAddr(), "", remoting.PullMessage, pullAt+"0", "").Code == 0
	})
}
