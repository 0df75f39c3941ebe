package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/remoting"
)

// masterID is the broker id of a master.
const masterID = 0

// Broker is a master that is registered with the name servers.
type Broker struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	Addr    string `json:"addr"` // advertised host:port
}

// Brokers lists the masters by name (GET_BROKER_CLUSTER_INFO, 106).
func (c *Client) Brokers(ctx context.Context) ([]Broker, error) {
	if c.fixed != nil {
		return slices.Clone(c.fixed), nil
	}
	groups, err := c.presentGroups(ctx)
	if err != nil {
		return nil, err
	}
	return c.answering(ctx, c.masters(groups))
}

// presentGroups returns the groups that have a registered broker, and leaves out those whose last one has gone.
func (c *Client) presentGroups(ctx context.Context) (present []remoting.BrokerData, err error) {
	var info remoting.ClusterInfo
	err = c.readNameServer(ctx, remoting.GetBrokerClusterInfo, &remoting.ClusterInfoRequest{Absent: true}, &info)
	for _, name := range slices.Sorted(maps.Keys(info.BrokerAddrTable)) {
		if data := info.BrokerAddrTable[name]; len(data.BrokerAddrs) > 0 {
			present = append(present, data)
		} else {
			c.leaveOut(name, ErrAbsent)
		}
	}
	return present, err
}

var errNoMaster = errors.New("it has no master")

func (c *Client) leaveOut(broker string, cause error) {
	if c.opts.LeftOut != nil {
		c.opts.LeftOut(broker, cause)
	}
}

func (c *Client) masters(datas []remoting.BrokerData) []Broker {
	var list []Broker
	for _, data := range datas {
		if addr := data.BrokerAddrs[masterID]; addr != "" {
			c.names.Store(addr, data.BrokerName)
			list = append(list, Broker{Name: data.BrokerName, Cluster: data.Cluster, Addr: addr})
		} else {
			c.leaveOut(data.BrokerName, errNoMaster)
		}
	}
	slices.SortFunc(list, func(a, b Broker) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// anyBroker is Brokers, but fails if there is none.
func (c *Client) anyBroker(ctx context.Context) ([]Broker, error) {
	brokers, err := c.Brokers(ctx)
	if err == nil && len(brokers) == 0 {
		err = fmt.Errorf("admin: no broker is registered with the name server: %w", ErrNotFound)
	}
	return brokers, err
}

// Route is where a topic's queues are.
type Route struct {
	Brokers []Broker
	Queues  []remoting.QueueData

	silent []Broker // masters that did not answer
}

// Broker returns the named broker; its address is empty if the route lacks it.
func (r *Route) Broker(name string) Broker {
	return collect.First(r.Brokers, func(b Broker) bool { return b.Name == name })
}

// Usable counts the readable and writable queues on masters.
func (r *Route) Usable() (read, write int32) {
	for _, q := range r.Queues {
		if r.Broker(q.BrokerName).Addr == "" {
			continue
		}
		if q.Perm&permRead != 0 {
			read += q.ReadQueueNums
		}
		if q.Perm&permWrite != 0 {
			write += q.WriteQueueNums
		}
	}
	return read, write
}

// Route asks for a topic's route (GET_ROUTEINFO_BY_TOPIC, 105). ErrNotFound is wrapped when no name
// server knows the topic, or any broker.
func (c *Client) Route(ctx context.Context, topic string) (*Route, error) {
	if c.fixed != nil {
		return c.fixedRoute(ctx, topic)
	}
	var data remoting.TopicRouteData
	err := c.readNameServer(ctx, remoting.GetRouteInfoByTopic, &remoting.GetRouteInfoRequest{Topic: topic, Inspect: true}, &data)
	if hasCode(err, remoting.TopicNotExist) {
		// No topic has a route while its brokers start.
		if _, err := c.anyBroker(ctx); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("admin: topic %q: %w", topic, ErrNotFound)
	}
	if err == nil && c.opts.LeftOut != nil {
		_, err = c.presentGroups(ctx) // a route does not tell of an absent group
	}
	if err != nil {
		return nil, err
	}
	listed := c.masters(data.BrokerDatas)
	masters, err := c.answering(ctx, listed)
	if err != nil {
		return nil, err
	}
	silent := slices.DeleteFunc(slices.Clone(listed), func(b Broker) bool { return slices.Contains(masters, b) })
	return &Route{Brokers: masters, Queues: data.QueueDatas, silent: silent}, nil
}
