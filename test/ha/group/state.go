package group

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// askTimeout bounds one request. Callers poll.
var askTimeout = await.Scaled(5 * time.Second)

// Ask sends one request on a new connection. A code other than 0 is an error.
func (n *Node) Ask(code int, header map[string]string, body []byte) (*wire.Frame, error) {
	return n.askPart(n.part, code, header, body)
}

func (n *Node) askPart(part peer.Part, code int, header map[string]string, body []byte) (*wire.Frame, error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	c, err := wire.OpenContext(ctx, n.addrOf(part))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	answer, err := c.Do(ctx, code, header, body)
	if err == nil && answer.Code != wire.Success {
		err = fmt.Errorf("request %d to %s: %v", code, n, answer)
	}
	return answer, err
}

func (n *Node) askJSON(part peer.Part, code int, body []byte, result any) error {
	answer, err := n.askPart(part, code, nil, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(answer.Body, result)
}

// AwaitAnswer repeats a request until it succeeds.
func (n *Node) AwaitAnswer(code int, header map[string]string, body []byte) (answer *wire.Frame) {
	n.group.tb.Helper()
	n.group.Await("an answer of "+n.Name, func() (err error) {
		answer, err = n.Ask(code, header, body)
		return err
	})
	return answer
}

// AwaitTopic waits until every running broker knows a topic.
func (g *Group) AwaitTopic(topic string) {
	g.tb.Helper()
	for _, b := range g.Brokers {
		if b.Running() {
			b.AwaitAnswer(wire.GetTopicConfig, map[string]string{"topic": topic, "lo": "true"}, nil)
		}
	}
}

// Leader waits for a leading controller.
func (g *Group) Leader() (leader *Node) {
	g.tb.Helper()
	g.Await("a leading controller", func() (err error) {
		leader, err = g.leader()
		return err
	})
	return leader
}

func (g *Group) leader() (*Node, error) {
	failures := errors.New("no controller leads")
	for _, c := range g.Controllers {
		answer, err := c.askPart(peer.Controller, wire.GetControllerMetadata, nil, nil)
		if err == nil && answer.Ext["isLeader"] == "true" {
			return c, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

// syncState is the controller's view of the group.
type syncState struct {
	MasterAddress  string
	MasterEpoch    int
	InSyncReplicas []struct {
		BrokerID      int
		BrokerAddress string
		Alive         bool
	}
}

// id returns the id of a living broker in the in-sync set, or 0.
func (s syncState) id(b *Node) int {
	for _, r := range s.InSyncReplicas {
		if r.BrokerAddress == b.Addr && r.Alive {
			return r.BrokerID
		}
	}
	return 0
}

func (g *Group) syncState() (syncState, error) {
	leader, err := g.leader()
	if err != nil {
		return syncState{}, err
	}
	var body struct{ ReplicasInfoTable map[string]syncState }
	err = leader.askJSON(peer.Controller, wire.GetSyncStateData, fmt.Appendf(nil, "[%q]", g.BrokerName), &body)
	return body.ReplicasInfoTable[g.BrokerName], err
}

// InSync returns the master if it has taken up its role and every running broker is in the in-sync set.
func (g *Group) InSync() (master *Node, err error) {
	state, err := g.syncState()
	if err != nil {
		return nil, err
	}
	for _, b := range g.Brokers {
		if b.Running() && state.id(b) == 0 {
			return nil, fmt.Errorf("%s (%s) is not in sync: %+v", b, b.Addr, state)
		}
	}
	i := slices.IndexFunc(g.Brokers, func(b *Node) bool { return b.Addr == state.MasterAddress })
	if i < 0 {
		return nil, fmt.Errorf("the group has no master: %+v", state)
	}
	_, err = g.Brokers[i].LogEnd()
	return g.Brokers[i], err
}

// AwaitMember waits until one broker is in the in-sync set.
func (g *Group) AwaitMember(b *Node) {
	g.tb.Helper()
	g.Await(b.Name+" in the in-sync set", func() error {
		state, err := g.syncState()
		if err == nil && state.id(b) == 0 {
			err = fmt.Errorf("the controllers say %+v", state)
		}
		return err
	})
}

// AwaitInSync waits until InSync succeeds.
func (g *Group) AwaitInSync() (master *Node) {
	g.tb.Helper()
	g.Await("a group in sync", func() (err error) {
		master, err = g.InSync()
		return err
	})
	return master
}

// Elect makes b the master, as mqadmin electMaster does.
func (g *Group) Elect(b *Node) {
	g.tb.Helper()
	g.Await("the election of "+b.Name, func() error {
		state, err := g.syncState()
		if err != nil || state.MasterAddress == b.Addr {
			return err
		}
		_, err = g.Leader().askPart(peer.Controller, wire.ElectMaster, map[string]string{
			"clusterName": Cluster, "brokerName": g.BrokerName, "brokerId": strconv.Itoa(state.id(b)), "designateElect": "true",
		}, nil)
		return err
	})
}

// LogEnd returns the end of a master's log.
func (n *Node) LogEnd() (int64, error) {
	var status struct {
		Master                   bool
		MasterCommitLogMaxOffset int64
	}
	err := n.askJSON(peer.Broker, wire.GetBrokerHAStatus, nil, &status)
	if err == nil && !status.Master {
		err = fmt.Errorf("%s is not a master", n)
	}
	return status.MasterCommitLogMaxOffset, err
}

// EpochStarts returns the log offsets at which the broker's epochs begin.
func (n *Node) EpochStarts() (offsets []int64) {
	n.group.tb.Helper()
	var cache struct{ EpochList []struct{ StartOffset int64 } }
	n.group.Await("the epochs of "+n.Name, func() error { return n.askJSON(peer.Broker, wire.GetBrokerEpochCache, nil, &cache) })
	for _, e := range cache.EpochList {
		offsets = append(offsets, e.StartOffset)
	}
	return offsets
}
