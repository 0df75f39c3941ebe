package namesrv

import (
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestTable_ReportsDuplicateBrokers(t *testing.T) {
	server := func(conn uint64, addr, cluster string, id, epoch int64) Registration {
		r := Registration{ConnID: conn}
		r.BrokerName, r.BrokerID = "a", id
		r.BrokerAddr, r.ClusterName = addr, cluster
		r.Topics.DataVersion.StateVersion = epoch
		r.Topics.DataVersion.Timestamp = int64(addr[0])
		return r
	}
	servers := map[string]Registration{
		"A": server(1, "a:1", "C", 0, 0), "slaveA": server(1, "a:1", "C", 1, 0), "local": server(0, "a:1", "C", 0, 0),
		"B": server(2, "b:1", "C", 0, 0), "slaveB": server(2, "b:1", "C", 1, 0),
		"advertised": server(2, "a:2", "C", 0, 0), "elected": server(2, "b:1", "C", 0, 1), "foreign": server(2, "b:1", "D", 0, 1),
	}
	for name, c := range map[string]struct {
		registrations string
		want          int
	}{
		"two masters":                {"A B A B A B", 1},
		"two slaves":                 {"slaveA slaveB slaveA slaveB", 1},
		"two clusters":               {"A foreign A foreign", 1},
		"the local broker":           {"local B B", 1},
		"a master and its slave":     {"A slaveB A slaveB", 0},
		"one broker, two addresses":  {"local advertised advertised", 0},
		"a failover":                 {"A elected A elected A", 0},
		"two epochs for a minute":    {"A elected A elected A elected A", 1},
		"a late step-down":           {"A elected A elected A slaveA elected elected", 0},
		"a handover and back":        {"A slaveB B slaveA B A slaveB A", 0},
		"a restart on a new address": {"A A B B B", 0},
	} {
		t.Run(name, func(t *testing.T) {
			log, hook := test.NewNullLogger()
			table, now := NewTable(), int64(0)
			table.log = log
			for name := range strings.FieldsSeq(c.registrations) {
				now += 15_000
				table.Register(servers[name], now, func(r *Registration) string { return r.BrokerAddr })
			}
			assert.Len(t, table.duplicateFindings(now), c.want)
			assert.Len(t, hook.AllEntries(), c.want)
			assert.Len(t, table.duplicateFindings(now+claimTimeoutMs), 0, "after a timeout")
			table.ConnClosed(2)
			assert.Len(t, table.duplicateFindings(now), 0, "after one has stopped")
		})
	}
}
