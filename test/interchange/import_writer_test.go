package interchange

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// waits is how long the delayed and the popped messages of an imported store wait. A broker stops sooner, unless its machine is overloaded.
const waits = 75 * time.Second

const (
	createUser = 3001
	getUser    = 3004

	chats     = "Chats"
	producers = "dealers"
	device    = "%LMQ%device@home"
	phone     = "%LMQ%phone"
)

func lite(name string) string { return "%LMQ%$" + chats + "$" + name }

// foreignConf makes a store of a few small files, whose messages never expire.
func foreignConf() map[string]string {
	return map[string]string{
		"mappedFileSizeCommitLog": "131072", "mappedFileSizeConsumeQueue": "2000", "maxMessageSize": "16384",
		"maxHashSlotNum": "1000", "maxIndexNum": "4000", "fileReservedTime": "876000", "cleanFileForciblyEnable": "false",
		"messageDelayLevel":              fmt.Sprintf("1s %ds", int(waits.Seconds())),
		"authenticationMetadataProvider": "org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider",
	}
}

// member is a real broker without a name server.
type member struct {
	home, addr string
	cmd        *exec.Cmd
}

func (m *member) store() string { return filepath.Join(m.home, "store") }

func startMember(t *testing.T, home string, keys map[string]string) *member {
	t.Helper()
	port := require.Value(peer.FreeBrokerPort())(t)
	m := &member{home: home, addr: peer.Address(port)}
	conf := foreignConf()
	maps.Copy(conf, map[string]string{
		"brokerName": "broker-a", "brokerIP1": peer.Loopback, "bindAddress": peer.Loopback, "listenPort": strconv.Itoa(port),
		"storePathRootDir": m.store(), "mappedFileSizeTimerLog": "52000",
	})
	maps.Copy(conf, keys)
	line := require.Value(peer.Broker.Command(t.Context(), peer.Real, home, conf))(t)
	m.cmd = exec.Command(line[0], line[1:]...)
	m.cmd.Dir, m.cmd.Stderr = home, os.Stderr
	require.NoError(t, m.cmd.Start())
	t.Cleanup(func() { m.end(syscall.SIGKILL) })
	return m
}

// end signals the broker and waits for it. The errors only say that it has ended.
func (m *member) end(signal syscall.Signal) {
	_ = m.cmd.Process.Signal(signal)
	_ = m.cmd.Wait()
}

// leading waits until the member takes a send.
func leading(t *testing.T, m *member) *member {
	t.Helper()
	for began := time.Now(); ; {
		time.Sleep(500 * time.Millisecond)
		_, err := peer.Send(t.Context(), m.addr, "BenchmarkTest", 0, "", []byte("probe"))
		if err == nil {
			return m
		}
		if time.Since(began) > 2*limit {
			t.Fatalf("the broker takes no send within %v: %v", 2*limit, err)
		}
	}
}

// written is what the test must know of a store, beyond what every store of these tests holds.
type written struct {
	// Orders are the log offsets that the producer was told, in the order of the sends.
	Orders []int64
	// Due is when the pending timers are due, ms.
	Due int64
	// Light means that the store has light queues.
	Light bool
}

const writtenFile = "written.json"

func (w *written) save(t *testing.T, home string) {
	t.Helper()
	b := require.Value(json.Marshal(w))(t)
	require.NoError(t, os.WriteFile(filepath.Join(home, writtenFile), b, 0o600))
}

func orderBody(i int) string { return fmt.Sprintf("order %d %s", i, strings.Repeat("x", 1000+i%7)) }

func say(t *testing.T, c *wire.Conn, topic, body string, properties ...string) {
	t.Helper()
	c.MustSend(t, wire.Send{Topic: topic, Body: []byte(body), Properties: wire.Properties(append(properties, "UNIQ_KEY", body)...)})
}

// begin creates the tables and sends what lies in the first log file only.
func (w *written) begin(t *testing.T, c *wire.Conn) {
	t.Helper()
	for topic, n := range map[string]int{"Orders": 2, "Old": 1, "Late": 1, "Deals": 1, popTopic: 1} {
		c.MustCreateTopic(t, topic, n)
	}
	c.MustCreateGroup(t, wire.Group{Name: group, RetryMax: 3})
	c.MustCreateGroup(t, wire.Group{Name: popGroup, RetryMax: 16})
	c.Call(t, createUser, map[string]string{"username": "alice"}, []byte(`{"username":"alice","password":"secret"}`)).Must(t)
	for i := range 3 {
		say(t, c, "Old", fmt.Sprint("old ", i))
	}
	if w.Light {
		say(t, c, "Old", "old 3", "INNER_MULTI_DISPATCH", "%LMQ%old")
	}
	w.order(t, c, 140)
}

func (w *written) order(t *testing.T, c *wire.Conn, n int) {
	t.Helper()
	for range n {
		i := len(w.Orders)
		sent := c.MustSend(t, wire.Send{Topic: "Orders", QueueID: i % 2, Body: []byte(orderBody(i)),
			Properties: wire.Properties("UNIQ_KEY", fmt.Sprintf("%032X", i), "KEYS", fmt.Sprint("key-", i), "TAGS", "Paid")})
		w.Orders = append(w.Orders, sent.CommitLogOffset)
	}
}

// finish leaves messages of each kind that are done, and others that wait.
func (w *written) finish(t *testing.T, c *wire.Conn) {
	t.Helper()
	w.order(t, c, 140)
	(&writer{c: c}).drop(t)
	c.Commit(t, group, "Orders", 0, 100).Must(t)
	if w.Light {
		chat(t, c)
	}
	deal(t, c)
	say(t, c, "Late", "level done", "DELAY", "1")
	say(t, c, "Late", "timer done", "TIMER_DELAY_SEC", "3")
	c.Settle(t, "Late", 0, 2)
	for i := range 6 {
		say(t, c, popTopic, fmt.Sprint("parcel ", i))
	}
	c.Settle(t, popTopic, 0, 6)
	parcels := popped(t, c, 4, wire.Pop{Group: popGroup, Topic: popTopic, MaxMsgNums: 4, Invisible: waits})
	c.Ack(t, parcels["parcel 0"]).Must(t)
	c.Ack(t, parcels["parcel 2"]).Must(t)
	w.Due = time.Now().Add(waits).UnixMilli()
	due := strconv.FormatInt(w.Due, 10)
	say(t, c, "Late", "level", "DELAY", "2")
	say(t, c, "Late", "timer at", "TIMER_DELIVER_MS", due)
	say(t, c, "Late", "timer after", "TIMER_DELAY_MS", strconv.FormatInt(waits.Milliseconds(), 10))
	say(t, c, "Late", "cancelled", "TIMER_DELIVER_MS", due)
	say(t, c, "Late", "cancel", "TIMER_DELIVER_MS", due, "TIMER_DEL_UNIQKEY", "cancelled")
	// RocksDB's timers deliver this one without moving a checkpoint.
	say(t, c, "Late", "timer at once", "TIMER_DELAY_MS", "500")
	c.Settle(t, "Late", 0, 3)
	time.Sleep(12 * time.Second) // RocketMQ saves its offsets every five seconds, and those of the levels every ten
}

// chat fills light queues, deletes one, and makes one anew.
func chat(t *testing.T, c *wire.Conn) {
	t.Helper()
	c.CreateTopic(t, wire.Topic{Name: chats, Read: 1, Write: 1, Perm: 6, Attributes: "+message.type=LITE"}).Must(t)
	for i := range 3 {
		for _, name := range []string{"a", "gone", "anew"} {
			say(t, c, chats, fmt.Sprint(name, " ", i), "__LITE_TOPIC", name)
		}
		say(t, c, "Old", fmt.Sprint("device ", i), "INNER_MULTI_DISPATCH", device)
	}
	c.Settle(t, device, 0, 3)
	for _, name := range []string{"gone", "anew"} {
		c.Call(t, deleteTopicInBroker, map[string]string{"topic": lite(name)}, nil).Must(t)
	}
	say(t, c, chats, "anew again", "__LITE_TOPIC", "anew")
	c.Commit(t, group, lite("a"), 0, 2).Must(t)
	c.Commit(t, phone, device, 0, 1).Must(t)
}

// deal commits one transaction, rolls one back and leaves one open.
func deal(t *testing.T, c *wire.Conn) {
	t.Helper()
	yes, no := c.Prepare(t, "Deals", producers, "yes"), c.Prepare(t, "Deals", producers, "no")
	c.Prepare(t, "Deals", producers, "open")
	c.End(t, yes, wire.CommitTransaction, false).Must(t)
	c.End(t, no, wire.RollbackTransaction, false).Must(t)
	c.Settle(t, "Deals", 0, 1)
}

// withRocksDB returns a writer of a store that has everything in RocksDB.
func withRocksDB(end syscall.Signal, more map[string]string) func(*testing.T) string {
	return func(t *testing.T) string {
		keys := map[string]string{
			"storeType": "defaultRocksDB", "enableLmq": "true", "enableMultiDispatch": "true", "timerRocksDBEnable": "true",
			"transRocksDBEnable": "true", "transWriteOriginTransHalfEnable": "false", "popConsumerKVServiceEnable": "true",
			"popConsumerKVServiceInit": "true", "indexRocksDBEnable": "true", "indexFileWriteEnable": "false",
		}
		maps.Copy(keys, more)
		w := &written{Light: true}
		home := peer.HomeDir(t)
		m := leading(t, startMember(t, home, keys))
		w.begin(t, wire.Dial(t, m.addr))
		// A restart moves the first part from write-ahead logs to tables.
		m.end(syscall.SIGTERM)
		m = leading(t, startMember(t, home, keys))
		w.finish(t, wire.Dial(t, m.addr))
		m.end(end)
		w.save(t, home)
		return home
	}
}

// startDLedger starts a group with a member in each home.
func startDLedger(t *testing.T, homes ...string) (members []*member) {
	t.Helper()
	var peers []string
	for i := range homes {
		port := require.Value(peer.FreePort())(t)
		peers = append(peers, fmt.Sprintf("n%d-%s", i, peer.Address(port)))
	}
	for i, home := range homes {
		members = append(members, startMember(t, home, map[string]string{
			"enableDLegerCommitLog": "true", "dLegerGroup": "broker-a", "dLegerSelfId": fmt.Sprint("n", i),
			"dLegerPeers": strings.Join(peers, ";"), "preferredLeaderId": "n0",
		}))
	}
	return members
}

func withDLedger(t *testing.T) string {
	members := startDLedger(t, peer.HomeDir(t), peer.HomeDir(t), peer.HomeDir(t))
	leader := leading(t, members[0])
	leading(t, leader)
	w, c := &written{}, wire.Dial(t, leader.addr)
	w.begin(t, c)
	w.finish(t, c)
	leader.end(syscall.SIGTERM)
	for _, m := range members {
		m.end(syscall.SIGKILL)
	}
	w.save(t, leader.home)
	return leader.home
}

func convertedToDLedger(t *testing.T) string {
	w, home := &written{}, peer.HomeDir(t)
	m := leading(t, startMember(t, home, nil))
	w.begin(t, wire.Dial(t, m.addr))
	m.end(syscall.SIGTERM)
	m = leading(t, startDLedger(t, home)[0])
	w.finish(t, wire.Dial(t, m.addr))
	m.end(syscall.SIGTERM)
	w.save(t, home)
	return home
}
