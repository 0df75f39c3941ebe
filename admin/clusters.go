package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxSharedNamed limits the topics that a finding names.
const maxSharedNamed = 10

// ClusterFindings are what no single group can tell. They come from a name server.
type ClusterFindings struct {
	// Closed names the clusters in which no master takes sends.
	Closed []replica.Problem
	// Misspelled names the clusters whose names differ only by case.
	Misspelled []replica.Problem
	// Shared names the topics that span clusters, which may be intended.
	Shared []replica.Problem

	closed   [][]string // the groups of each of Closed
	readOnly []string   // the groups whose routes are read-only
}

// SurveyClusters compares the registered groups by their brokerClusterName. It skips what the user may not read.
func (c *Client) SurveyClusters(ctx context.Context) (found ClusterFindings, err error) {
	registered, err := c.Registered(ctx)
	if err != nil {
		return found, err
	}
	clusters := make(map[string][]string)
	for _, name := range slices.Sorted(maps.Keys(registered)) {
		cluster := registered[name].Cluster
		clusters[cluster] = append(clusters[cluster], name)
	}
	if err = c.findClosed(ctx, &found, clusters, registered); err != nil {
		return found, err
	}
	names := slices.Sorted(maps.Keys(clusters))
	describe := func(cluster string) string { return cluster + " (" + strings.Join(clusters[cluster], ", ") + ")" }
	for i, first := range names {
		shared, err := c.SharedTopics(ctx, first, names[i+1:])
		if unless(err, remoting.NoPermission) != nil {
			return found, err
		}
		for _, second := range names[i+1:] {
			pair := describe(first) + " and " + describe(second)
			if strings.EqualFold(first, second) {
				found.Misspelled = append(found.Misspelled, replica.Problem{
					State: health.Degraded, What: "the cluster names " + pair + " differ only by case",
					Remedy: "give these groups the same brokerClusterName, and restart the brokers whose name changes",
				})
			}
			if topics := shared[second]; len(topics) > 0 {
				found.Shared = append(found.Shared, replica.Problem{
					State: health.Degraded,
					What: fmt.Sprintf("the clusters %s share %s: %s",
						pair, plural.Count(len(topics), "topic|topics"), strings.Join(topics[:min(len(topics), maxSharedNamed)], ", ")),
					Remedy: "a broker's HTTP port and console cover only its own cluster, so use commands with -n for these",
				})
			}
		}
	}
	return found, nil
}

// findClosed reads the route of a topic that only a drain, brokerPermission or mqadmin wipeWritePerm makes read-only.
func (c *Client) findClosed(ctx context.Context, found *ClusterFindings, clusters map[string][]string, registered map[string]remoting.BrokerData) error {
	var route remoting.TopicRouteData
	err := c.readNameServer(ctx, remoting.GetRouteInfoByTopic, &remoting.GetRouteInfoRequest{Topic: message.TopicTimer}, &route)
	readOnly := make(map[string]bool)
	for _, q := range route.QueueDatas {
		readOnly[q.BrokerName] = q.Perm&permWrite == 0
	}
	for _, cluster := range slices.Sorted(maps.Keys(clusters)) {
		masters := slices.DeleteFunc(slices.Clone(clusters[cluster]), func(name string) bool { return registered[name].BrokerAddrs[masterID] == "" })
		found.readOnly = append(found.readOnly, slices.DeleteFunc(slices.Clone(masters), func(name string) bool { return !readOnly[name] })...)
		if len(masters) > 0 && !slices.ContainsFunc(masters, func(name string) bool { return !readOnly[name] }) {
			first := plaintext.ShellWord(masters[0])
			found.closed = append(found.closed, masters)
			found.Closed = append(found.Closed, replica.Problem{
				State: health.Down,
				What:  "no broker group of " + cluster + " accepts sends; being drained or read-only: " + strings.Join(masters, ", "),
				Remedy: fmt.Sprintf("reopen a group that should remain in service, for example with wheelmq drain %s --cancel "+
					"or wheelmq config set brokerPermission=6 --broker %s", first, first),
			})
		}
	}
	return unless(err, remoting.TopicNotExist, remoting.NoPermission, remoting.SystemError) // the last: it is still starting
}

// closedFindings tells the groups that have closed themselves from those that only their routes close.
func (c *Client) closedFindings(t *Topology, found ClusterFindings) (list []finding.Finding) {
	var wiped []string
	for _, r := range t.routedMasters() {
		if !slices.Contains(found.readOnly, r.BrokerName) || !r.registersWritable() {
			continue
		}
		wiped = append(wiped, r.BrokerName)
		kind := finding.Closed
		if slices.Contains(slices.Concat(found.closed...), r.BrokerName) {
			kind = finding.NoSends
		}
		list = append(list, kind.Found(
			fmt.Sprintf("%s accepts sends, but its routes are read-only, because mqadmin wipeWritePerm has removed the permission on the name server", r.BrokerName),
			fmt.Sprintf("when its maintenance is over, run mqadmin addWritePerm -n %s -b %s",
				plaintext.ShellWord(strings.Join(c.allNameServers(), ";")), plaintext.ShellWord(r.BrokerName))))
	}
	for i, groups := range found.closed {
		if !slices.ContainsFunc(groups, func(name string) bool { return slices.Contains(wiped, name) }) {
			list = append(list, findingsOf(finding.NoSends, found.Closed[i])...)
		}
	}
	return list
}

// registersWritable reports whether a master is known to be neither drained nor read-only.
func (r *Replica) registersWritable() bool {
	closed := func(f finding.Finding) bool { return f.Kind == finding.Drain || f.Kind == finding.Unchecked }
	return r.Role == replica.Master && r.permission&permWrite != 0 && !slices.ContainsFunc(r.findings, closed)
}

// SharedTopics returns the sorted topics that a cluster has in common with each of some others. It omits the topics of
// the system and of consumer groups.
func (c *Client) SharedTopics(ctx context.Context, cluster string, others []string) (map[string][]string, error) {
	if len(others) == 0 {
		return nil, nil
	}
	own, err := c.topicsOfCluster(ctx, cluster)
	if err != nil {
		return nil, err
	}
	shared := make(map[string][]string)
	for _, other := range others {
		topics, err := c.topicsOfCluster(ctx, other)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(topics, func(name string, _ bool) bool { return !own[name] })
		shared[other] = slices.Sorted(maps.Keys(topics))
	}
	return shared, nil
}

// topicsOfCluster returns the set of a cluster's ordinary topics (GET_TOPICS_BY_CLUSTER, 224).
func (c *Client) topicsOfCluster(ctx context.Context, cluster string) (map[string]bool, error) {
	var list remoting.TopicList
	err := c.readNameServer(ctx, remoting.GetTopicsByCluster, &remoting.GetTopicsByClusterRequest{Cluster: cluster}, &list)
	topics := make(map[string]bool)
	for _, name := range list.TopicList {
		if _, derived := topic.GroupOf(name); !derived && !topic.Rule([]byte(name)).System {
			topics[name] = true
		}
	}
	return topics, err
}

// GroupsOf returns the groups in a topic's route, with or without a master. A topic without a route has none.
func (c *Client) GroupsOf(ctx context.Context, topicName string) (names []string, err error) {
	var route remoting.TopicRouteData
	err = c.readNameServer(ctx, remoting.GetRouteInfoByTopic, &remoting.GetRouteInfoRequest{Topic: topicName, Inspect: true}, &route)
	for _, q := range route.QueueDatas {
		names = append(names, q.BrokerName)
	}
	return names, unless(err, remoting.TopicNotExist)
}
