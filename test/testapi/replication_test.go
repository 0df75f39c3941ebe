package testapi

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/suite"
)

func TestDemoteAndPromote_MoveTheMessagesToTheSlave(t *testing.T) {
	t.Parallel()
	master := start(t, "--test-api")
	master.ok(t, "PUT", "/test/topics/orders?queues=1", nil)
	master.post(t, "/test/messages", m{"topic": "orders", "text": "x"})
	slave := start(t, "--test-api", "--namesrv", master.NameServer, "brokerRole=SLAVE", "brokerId=1")
	suite.Eventually(t, startLimit, "the slave has the log", func() bool {
		s := into[replica.Status](t, master.get(t, "/test/replication"))
		return len(s.Slaves) == 1 && s.Slaves[0].Offset == s.MaxOffset
	})
	s := into[replica.Status](t, master.post(t, "/test/demote", nil))
	assert.Equal(t, s.Role, replica.Slave, "after the demotion: %+v", s)
	s = into[replica.Status](t, slave.post(t, "/test/promote", nil))
	assert.Equal(t, s.Role, replica.Master, "after the promotion: %+v", s)
	assert.Equal(t, slave.total(t, "orders"), 1, "the new master: messages")
}
