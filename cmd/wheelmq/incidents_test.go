package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store/region"
)

func running(lines ...string) step    { return func(l *incidentLab) { l.run(lines...) } }
func restarting(settings string) step { return func(l *incidentLab) { l.restart(settings) } }
func sending(properties string) step {
	return func(l *incidentLab) { l.accepted(l.send(properties, "amount=100").Code) }
}
func passing(minutes int) step           { return func(l *incidentLab) { l.pass(minutes) } }
func waiting(d time.Duration) step       { return func(l *incidentLab) { l.advance(d) } }
func joining(tag string) step            { return func(l *incidentLab) { l.join(tag) } }
func pulling(group string) step          { return func(l *incidentLab) { l.pull(group) } }
func committing(offset int) step         { return func(l *incidentLab) { l.commit(offset) } }
func dialing(user, password string) step { return func(l *incidentLab) { l.dial(user, password) } }

func announcing(model, topic string) step {
	return func(l *incidentLab) { l.heartbeat(model, topic, "*") }
}

// onSmallDisk moves broker-b to a disk of its own.
func onSmallDisk(l *incidentLab) {
	disk := l.TempDir()
	if exec.Command("mount", "-t", "tmpfs", "-o", "size=200m", "tmpfs", disk).Run() != nil {
		l.Skip("a small disk cannot be mounted here")
	}
	l.Cleanup(func() { assert.NoError(l, exec.Command("umount", "-l", disk).Run()) })
	l.store = filepath.Join(disk, "store")
	l.restart("diskSpaceCleanForciblyRatio=85 diskSpaceWarningLevelRatio=90")
	l.furnish()
}

// filling lets another program's file fill the disk to a percentage.
func filling(percent int64) step {
	return func(l *incidentLab) {
		space := require.Value(region.OS{Root: l.store}.Space())(l)
		require.NoError(l, exec.Command("fallocate", "-l", fmt.Sprint((space.Used+space.Free)*percent/100-space.Used), l.store+".other").Run())
	}
}

// receiving turns the clock until a pull gets messages. A limit earns no turns before the broker has learnt its share.
func receiving(l *incidentLab) {
	await.Until(l, "billing gets its turn", func() bool {
		require.Value(l.b.Control().AdvanceWithoutWaiting(l.Context(), time.Second))(l)
		return l.pull("billing") == remoting.Success
	})
}

func freeing(l *incidentLab) { require.NoError(l, os.Remove(l.store+".other")) }

func sendingMegabytes(l *incidentLab) {
	for range 9 {
		l.accepted(l.send("", strings.Repeat("x", 400_000)).Code)
	}
}

// damaging changes a digit of the first message on the disk.
func damaging(l *incidentLab) {
	log := require.Value(os.OpenFile(filepath.Join(l.store, "commitlog", strings.Repeat("0", 20)), os.O_RDWR, 0))(l)
	defer log.Close()
	require.Value(log.WriteAt([]byte("9"), int64(strings.Index(fixture.Text(l.T, log.Name()), "amount=100"))))(l)
	l.expect(exitDegraded, "", "scrub start --wait")
}

// resendingDeadLetters looks after a skipped message, which is the next thing that doctor reports.
func resendingDeadLetters(l *incidentLab) {
	l.commit(2)
	l.paste(l.awaitFirst("billing has dead letters", "^dead-letters", nil)[1])
}

// jobsInTheMaking is the file that becomes the job table. A directory in its place makes every job fail.
const jobsInTheMaking = "config/wheelmqJobs.json.tmp"

func stoppingMaster(l *incidentLab) { l.stop(l.b) }
func stoppingSlave(l *incidentLab)  { l.stop(l.slave) }

func addingShop(l *incidentLab) {
	require.NoError(l, os.WriteFile(l.store+"/password", []byte("hush-shop"), 0o600))
	l.run("users create shop --producer orders --password-file " + l.store + "/password")
}

var _ = addIncidents(map[string]incident{
	"timers are switched off": {kind: "delays", says: "timerWheelEnable is false", realTime: true, alerts: "RocketMQ_DelayServiceDown",
		prepare: restarting("timerWheelEnable=false"), // which harms nobody while no timer is pending
		cause:   inOrder(restarting(""), sending("TIMER_DELAY_SEC:3600"), restarting("timerWheelEnable=false")), mend: restarting("")},
	"the topic of a delayed message is gone": {kind: "parked", says: "1 message is parked", paste: true, alerts: "WheelMQ_MessagesParked",
		cause: inOrder(sending("TIMER_DELAY_SEC:30"), running("topics delete orders --yes"), passing(1)), mend: running("cluster", "topics create orders")},
	"a delay is misspelt": {kind: "no-effect", says: "__STARTDELIVERTIME", compared: true,
		cause: sending("__STARTDELIVERTIME:4000000000000"), mend: running("config set startDeliverTimeEnable=true")},
	"a delay is too long": {kind: "sends-refused", says: "orders were rejected with code 13.*: .", cause: running("config set timerMaxDelaySec=600"),
		again: func(l *incidentLab) { l.send("TIMER_DELAY_SEC:900", "x") },
		mend:  inOrder(running("config set timerMaxDelaySec=6000"), sending("TIMER_DELAY_SEC:900"), passing(1))},
	"a transaction has no result": {kind: "transaction-open", says: `group "shop" on orders`,
		cause: inOrder(sending("TRAN_MSG:true,PGROUP:shop,UNIQ_KEY:1"), passing(3)), mend: func(l *incidentLab) {
			l.dial("root", "hush")
			require.NoError(l, l.b.Control().Broker().EachOpenTransaction(0, 1, func(half *message.View, _ int) {
				l.call(remoting.EndTransaction, fmt.Sprint("producerGroup=shop topic=orders commitOrRollback=8 fromTransactionCheck=true msgId=1",
					" tranStateTableOffset=", half.QueueOffset, " commitLogOffset=", half.CommitLogOffset), "")
			}))
		}},
	"a checker rolls back a running transaction": {kind: "transaction-contradicted", says: `group "shop" committed transactions on orders`,
		cause: inOrder(sending("TRAN_MSG:true,PGROUP:shop,UNIQ_KEY:1"), func(l *incidentLab) {
			l.dial("root", "hush")
			require.NoError(l, l.b.Control().Broker().EachOpenTransaction(0, 1, func(half *message.View, _ int) {
				for _, end := range []string{"commitOrRollback=12 fromTransactionCheck=true", "commitOrRollback=8 fromTransactionCheck=false"} {
					l.accepted(l.call(remoting.EndTransaction, fmt.Sprint("producerGroup=shop topic=orders msgId=1 ", end,
						" tranStateTableOffset=", half.QueueOffset, " commitLogOffset=", half.CommitLogOffset), ""))
				}
			}))
		}), mend: inOrder(pulling("billing"), committing(1), passing(60))},

	"the disk is filling": {kind: "disk-filling", says: "the disk is 8. % full", alerts: "WheelMQ_DiskFillsUp", realTime: true,
		prepare: onSmallDisk, cause: filling(82), mend: freeing},
	"the disk takes unread messages": {kind: "unread-deleted", says: "billing", realTime: true, paste: true, alerts: "WheelMQ_UnreadDeleted",
		prepare: onSmallDisk, cause: inOrder(sendingMegabytes, filling(88)), mend: inOrder(freeing, committing(9))},
	"the disk is full": {kind: "disk-full", says: "store: sends are rejected", realTime: true, alerts: "WheelMQ_Down WheelMQ_DiskFull WheelMQ_PutsFail",
		prepare: onSmallDisk, cause: filling(95), again: func(l *incidentLab) { l.send("", "x") },
		afterwards: inOrder(sending(""), catchingUp, running("doctor orders")), // doctor probes with a send, which is no failure
		mend: func(l *incidentLab) {
			l.expect(exitDown, "sends are rejected", "cluster")
			l.expect(exitUnreachable, "sends are rejected", "doctor orders")
			freeing(l)
		}},
	"unread messages will expire": {kind: "unread-at-risk", says: "at this rate, unread messages", paste: true,
		cause: inOrder(running("topics set orders --set reserve.time=1h"), sending(""), passing(40)), mend: inOrder(joining("*"), committing(1))},
	"a record is damaged": {kind: "damage", says: "damage: ", realTime: true, alerts: "WheelMQ_StoreDamaged", mend: (*incidentLab).addSlave,
		cause: inOrder(sending(""), sending(""), committing(2), (*incidentLab).addSlave, stoppingSlave, restarting(""), damaging)},
	"a sync fails": {kind: "needs-restart", says: "store: ", realTime: true, alerts: "WheelMQ_StoreNotWritable", mend: restarting(""),
		simulated: "a fault rule stands for the disk",
		cause:     func(l *incidentLab) { require.Value(l.b.Control().AddFault(fault.Rule{FsyncFails: true}))(l) },
		again:     func(l *incidentLab) { l.send("TAGS:other", "x") }},

	"the bucket is gone": {kind: "backup", says: "the backup is .* behind: .*does not exist", realTime: true, alerts: "WheelMQ_BackupBehind",
		scaled: map[string]float64{"wheelmq_backup_age_seconds": 20}, // 3 s stand for a minute
		cause: func(l *incidentLab) {
			l.restart("backupTo=file://" + l.store + ".bucket backupKeyFile=" + fixture.File(l, "key", strings.Repeat("k", 32)))
		},
		mend: func(l *incidentLab) {
			require.NoError(l, os.Mkdir(l.store+".bucket", 0o700))
			l.Cleanup(func() {
				l.stop(l.b) // or the server would write there again
				assert.NoError(l, os.RemoveAll(l.store+".bucket"))
			})
		}},
	"a setting about durability is misspelled": {kind: "setting-ignored", says: "flushDiskTyp has no effect", mend: restarting("flushDiskType=SYNC_FLUSH"),
		cause: restarting("flushDiskTyp=SYNC_FLUSH")},
	"the backup has no key": {kind: "backup-unencrypted", says: "passwords", mend: restarting(""),
		cause: func(l *incidentLab) { l.restart("backupTo=file://" + fixture.MemoryDir(l)) }},

	"a message is poisoned": {kind: "queue-blocked", says: `queue 0 of orders: host@\* .* offset 1`, paste: true, then: resendingDeadLetters,
		cause: holding(4), mend: func(l *incidentLab) {
			page := l.console("group?group=billing")
			assert.Contains(l, page, "is blocked in queue 0")
			assert.Contains(l, page, "Skip message")
		}},
	"a consumer hangs": {kind: "stands-still", says: "billing is connected, but has consumed nothing",
		cause: inOrder(sending(""), joining("*"), passing(4)), mend: committing(1)},
	"a consumer is slow": {kind: "falls-behind", says: `billing is more than a minute behind.*\(2 messages\)`, mend: committing(3),
		cause: inOrder(joining("*"), sending(""), passing(1), sending(""), sending(""), committing(1), passing(1))},
	"no consumer runs": {kind: "no-consumer", says: "billing has no consumer",
		cause: inOrder(sending(""), passing(2)), mend: inOrder(joining("*"), committing(1))},
	"a consumer lacks a permission": {kind: "consumer-refused", says: "shop lacks Sub", paste: true,
		cause: inOrder(addingShop, dialing("shop", "hush-shop")), again: pulling("billing")},
	"the user of a consumer is disabled": {kind: "consumer-refused", says: "user shop is disabled", paste: true, again: pulling("billing"),
		cause: inOrder(addingShop, running("acl grant shop --consumer orders --group billing", "users disable shop"), dialing("shop", "hush-shop")),
		then:  func(l *incidentLab) { assert.NotEqual(l, l.pull("billing"), remoting.NoPermission) }},
	"a consumer has an old password": {kind: "consumer-refused", says: "wrong password", again: pulling("billing"),
		cause: inOrder(sending(""), passing(2), dialing("root", "old")), mend: inOrder(joining("*"), pulling("billing"), committing(1))},
	"a consumer group is missing": {kind: "group-missing", says: "audit, which does not exist", paste: true,
		cause: inOrder(running("config set autoCreateSubscriptionGroup=false"), dialing("root", "hush")), again: pulling("audit")},
	"members subscribe differently": {kind: "subscriptions-differ", says: "billing have inconsistent subscriptions to orders",
		alerts: "WheelMQ_SubscriptionsDiffer",
		cause:  inOrder(joining("a"), joining("b"), passing(2)), mend: func(l *incidentLab) {
			members := printed[admin.Group](&l.groupsLab, "groups billing").Members
			require.Len(l, members, 2)
			for _, m := range members {
				assert.Equal(l, "host@"+m.Own.Subscriptions[0].Text, m.ClientID)
			}
			l.expect(0, "consumes: push, clustering subscription: orders a", "groups billing")
			_ = l.conn.Close()
		}},
	"two processes have one client ID": {kind: "duplicate-client-id", says: "billing have the same client ID",
		cause: func(l *incidentLab) {
			l.join("*")
			first := l.conn
			l.join("*")
			l.conn = first
			l.heartbeat("CLUSTERING", "orders", "*")
		}, mend: func(l *incidentLab) {
			l.expect(0, "duplicate-consumption.md", "doctor")
			_ = l.conn.Close()
		}},
	"a subscribed topic is misspelled": {kind: "unknown-topic", says: "topic order, .*: topic orders has a similar name", paste: true,
		cause: inOrder(announcing("CLUSTERING", "order"), passing(2))},
	"broadcasting is disabled": {kind: "broadcast-disabled", says: "billing does not allow broadcasting", paste: true,
		cause: inOrder(running("groups set billing --broadcast=false"), announcing("BROADCASTING", "orders"))},
	"a batch consumer is offline": {kind: "no-consumer", says: "billing has no consumer", paste: true,
		alerts: "WheelMQ_NeedsAttention WheelMQ_ConsumersBehind", cause: inOrder(sending(""), passing(11))},
	"an offline batch consumer will lose messages": {kind: "unread-at-risk", says: "billing", paste: true,
		cause: inOrder(running("groups set billing --set expected.offline=true", "topics set orders --set reserve.time=1h"), sending(""), passing(40)),
		mend: func(l *incidentLab) {
			assert.True(l, regexp.MustCompile(`wheelmq_group_expected_offline\{.*"billing".*\} 1`).MatchString(l.fetch(l.b, http.MethodGet, "/metrics", "")))
			l.commit(1)
		}},
	"a delay level is a duration": {kind: "suspicious-delay", says: "orders have delay level 2000", cause: sending("DELAY:2000"), mend: passing(10)},
	"a lane is forgotten": {kind: "lane", says: "gray has no member and keeps 1 message", paste: true, compared: true,
		alerts: "WheelMQ_LaneWithoutMember", cause: inOrder(running("lanes open billing gray"), sending("WMQ_LANE:gray"), waiting(61*time.Minute)),
		then: inOrder(joining("*"), catchingUp)},
	"a consumer group is paused": {kind: "paused", says: "billing is paused", pastes: "groups resume", alerts: "WheelMQ_ConsumersPaused",
		cause: running("groups pause billing")},
	"a consumer group is paused on purpose": {kind: "paused", says: "billing is paused", pastes: "groups pause", alerts: "WheelMQ_ConsumersPaused",
		cause: inOrder(running("groups pause billing"), sending(""), passing(11)), leaves: "paused"},
	"a consumer group is switched off": {kind: "paused", says: "is disabled", paste: true, cause: running("groups set billing --consume=false")},
	"a message is poisoned below a limit": {kind: "queue-blocked", says: "offset 1", paste: true, then: resendingDeadLetters,
		cause: inOrder(running("groups set billing --set max.receive.tps=1000"), joining("*"),
			sending(""), receiving, committing(1), passing(1), sending(""), receiving, passing(4))},
	"a consumer is slow below a limit": {kind: "falls-behind", says: "billing", mend: committing(1),
		cause: inOrder(running("groups set billing --set max.receive.tps=1000"), joining("*"), sending(""), passing(2))},
	"a limit is too low": {kind: "limited", says: "max.receive.tps is throttling", paste: true, again: pulling("billing"), mend: committing(1),
		cause: inOrder(running("groups set billing --set max.receive.tps=1"), joining("*"), sending(""), passing(2))},

	"a topic is closed":        {kind: "closed", says: "orders is read-only", paste: true, cause: running("topics set orders --perm r")},
	"a broker group is closed": {kind: "closed", twoGroups: true, says: "brokerPermission", paste: true, cause: running("config set brokerPermission=4 --broker broker-b")},
	"a drain is forgotten":     {kind: "drain", twoGroups: true, says: "broker-b: a drain", paste: true, realTime: true, cause: running("drain broker-b --detach")},
	"a topic is closed to consumers": {kind: "closed", says: "orders is write-only", paste: true, mend: committing(1),
		cause: inOrder(sending(""), joining("*"), running("topics set orders --perm w"), passing(4))},
	"a job runs": {kind: "job", says: "is changing messages", paste: true, realTime: true,
		cause: running("send orders x --in 1h --count 600", "timers cancel --topic orders --rate 1 --detach")},
	"a job fails": {kind: "job", says: "failed before it was complete", paste: true, realTime: true,
		cause: func(l *incidentLab) {
			l.run("send orders x --in 1h --count 3")
			require.NoError(l, os.MkdirAll(filepath.Join(l.store, jobsInTheMaking, "in the way"), 0o700))
			_, said := execute(strings.Fields("timers cancel --topic orders --yes" + l.at)...)
			assert.Contains(l, said, "wheelmqJobs.json")
		},
		mend: func(l *incidentLab) { require.NoError(l, os.RemoveAll(filepath.Join(l.store, jobsInTheMaking))) },
		then: func(l *incidentLab) { l.await("jobs list", "done 3 3") }},

	"a broker is too old for findings": {kind: "unchecked", twoGroups: true, says: "broker-b: this broker's release", compared: true, mend: restarting(""),
		simulated: "a fault rule gives the response of an older release",
		cause: func(l *incidentLab) {
			require.Value(l.b.Control().AddFault(fault.Rule{Code: remoting.GetFindings, Respond: remoting.RequestCodeNotSupported}))(l)
		}},
	"a server is down": {kind: "no-master", twoGroups: true, says: "no broker of broker-b is registered", compared: true,
		alerts: "WheelMQ_ServerDown WheelMQ_BrokerGroupMissing", cause: stoppingMaster, mend: restarting("")},
	"a broker group was decommissioned": {kind: "no-master", twoGroups: true, says: "no broker of broker-b is registered", compared: true,
		cause: stoppingMaster, paste: true},
	"an advertised address is wrong": {kind: "no-master", twoGroups: true, says: "clients are told that broker-b is at 127.0.0.1:", compared: true,
		cause: func(l *incidentLab) { l.restart("advertise=127.0.0.1:" + freePort(l.T)) },
		mend:  inOrder(func(l *incidentLab) { l.expect(exitUnreachable, "cannot-connect.md", "doctor") }, restarting(""))},
	"the name server is down": {kind: "registration", says: "name server", compared: true,
		cause: func(l *incidentLab) { l.stop(l.names) }, mend: func(l *incidentLab) { l.names = l.serve(fixture.MemoryDir(l), "") }},
	"a slave is lost": {kind: "replication", says: "0 of 1 slaves are connected", realTime: true, alerts: "WheelMQ_SlaveLost",
		prepare: (*incidentLab).addSlave, cause: stoppingSlave, mend: (*incidentLab).addSlave},
	"a slave was removed": {kind: "replication", says: "0 of 1 slaves are connected", realTime: true, alerts: "WheelMQ_SlaveLost",
		prepare: (*incidentLab).addSlave, cause: inOrder(stoppingSlave, func(l *incidentLab) { l.slave = nil }), pastes: "config set totalReplicas"},
	"a master is lost": {kind: "no-master", twoGroups: true, says: "broker-b has no master", realTime: true, compared: true, paste: true,
		alerts: "WheelMQ_NoMaster", prepare: (*incidentLab).addSlave, cause: stoppingMaster,
		then: inOrder(func(l *incidentLab) { l.b, l.slave = l.slave, nil }, running("config set totalReplicas=1 --broker broker-b"))},
	"a user is locked out of one broker group": {kind: "access", twoGroups: true, says: `different users: shop \(status\)`, compared: true,
		cause: inOrder(addingShop, running("users disable shop --broker broker-a")), mend: running("users disable shop --broker broker-b")},
})

func TestFindings_NoneUnderLoad(t *testing.T) {
	t.Parallel()
	l := newIncidentLab(t, true)
	l.join("*")
	l.run("groups create audit --topic orders --start earliest")
	const overHTTP = "/api/v1/topics/orders/groups/audit/"
	for minute := range 5 {
		for n := range 10 {
			sending(fmt.Sprint("TIMER_DELAY_SEC:30,KEYS:", n))(l)
		}
		l.pass(1) // each consumer is half a minute behind
		assert.Len(t, printed[admin.Topology](&l.groupsLab, "cluster").Findings, 0)
		assert.Equal(t, l.overview(), "nothing")
		l.expect(0, "clients can use orders", "doctor orders")
		l.pull("billing")
		l.commit(10 * (minute + 1))
		l.fetch(l.b, http.MethodPost, overHTTP+"ack", l.fetch(l.b, http.MethodPost, overHTTP+"receive?max=32", ""))
	}
}

func TestFindings_NoneForATopicOfAnotherBrokerGroup(t *testing.T) {
	t.Parallel()
	l := newIncidentLab(t, true)
	l.topic("refunds")
	l.accepted(l.call(remoting.DeleteTopicInBroker, "topic=refunds", ""))
	inOrder(announcing("CLUSTERING", "refunds"), passing(2))(l)
	assert.Len(t, l.b.Health().Findings, 0)
}

func TestFindings_OfATopicIncludeItsNewConsumers(t *testing.T) {
	t.Parallel()
	l := newIncidentLab(t, true)
	l.run("config set autoCreateSubscriptionGroup=false")
	inOrder(pulling("audit"), pulling("audit"), pulling("audit"))(l)
	l.expect(0, "audit, which does not exist", "doctor orders")
}

func TestFindings_WithoutALoginNameNoClient(t *testing.T) {
	t.Parallel()
	l := newIncidentLab(t, true)
	l.join("secret")
	l.run("groups pause billing --member host@secret")
	found := fmt.Sprint(l.b.Health().Findings)
	assert.True(t, strings.Contains(found, "member-paused") && !strings.Contains(found, "secret"), found)
}

func TestFindings_OfAnApplicationsUser(t *testing.T) {
	t.Parallel()
	l := newIncidentLab(t, true)
	addingShop(l)
	l.run("acl grant shop --consumer orders --group billing", "groups pause billing", "groups create secret --consume=false", "topics create hidden --perm r")
	require.Value(l.b.Control().AddFault(fault.Rule{DiskFull: true}))(t)
	l.await("doctor", "sends are rejected")
	said, _ := exits(t, exitUnreachable, strings.Fields("doctor --access-key shop --secret-key hush-shop"+l.unsigned)...)
	for text, shown := range map[string]bool{"sends are rejected": true, "billing is paused": true, "secret": false, "hidden": false, "no master": false} {
		assert.Equal(t, strings.Contains(said, text), shown, "%q in %s", text, said)
	}
	l.dial("shop", "wrong")
	assert.Equal(t, l.call(remoting.GetFindings, "", ""), remoting.NoPermission)
}
