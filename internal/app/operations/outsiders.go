package operations

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// outside returns the groups of other clusters.
func (l *Local) outside(groups []admin.BrokerGroup) []admin.BrokerGroup {
	return slices.DeleteFunc(slices.Clone(groups), func(g admin.BrokerGroup) bool { return g.Cluster == l.Cluster || g.Name == l.Name })
}

// NameOutsiders leaves out the groups of other clusters that serve a topic, or for "" share any topic with this cluster.
// Producers and keys reach them, but a server does not act for its visitors in a cluster that may have other users.
func (v *View) NameOutsiders(topic string) {
	if len(v.outsiders) == 0 || v.cluster.NameServers == nil {
		return
	}
	serves, err := v.serving(topic)
	what := "topic " + topic
	if topic == "" {
		what = "topics of this cluster"
	}
	for _, g := range v.outsiders {
		// No route tells of a group that is down.
		misspelledAndDown := len(g.Addrs) == 0 && strings.EqualFold(g.Cluster, v.cluster.Own.Cluster)
		switch {
		case err != nil:
			v.leaveOut(g.Name, fmt.Errorf("it may serve %s (%w), but %s", what, err, v.foreign(g)))
		case serves(g):
			v.leaveOut(g.Name, fmt.Errorf("it serves %s, but %s", what, v.foreign(g)))
		case misspelledAndDown:
			v.leaveOut(g.Name, fmt.Errorf("it is down and may serve %s, but %s", what, v.foreign(g)))
		}
	}
}

// serving asks a name server which outsiders have a topic.
func (v *View) serving(topic string) (func(admin.BrokerGroup) bool, error) {
	client := v.cluster.Client.Via(v.cluster.NameServers())
	if topic != "" {
		names, err := client.GroupsOf(v.ctx, topic)
		return func(g admin.BrokerGroup) bool { return slices.Contains(names, g.Name) }, err
	}
	clusters := collect.Map(v.outsiders, func(g admin.BrokerGroup) string { return g.Cluster })
	slices.Sort(clusters)
	shared, err := client.SharedTopics(v.ctx, v.cluster.Own.Cluster, slices.Compact(clusters))
	return func(g admin.BrokerGroup) bool { return len(shared[g.Cluster]) > 0 }, err
}

// foreign says why this server does not cover an outsider.
func (v *View) foreign(g admin.BrokerGroup) string {
	return fmt.Sprintf("its brokerClusterName is %s and this server's is %s, so use a command with -n, or one of its own servers",
		g.Cluster, v.cluster.Own.Cluster)
}

// Knows reports whether a name is that of a group behind the view's name servers.
func (v *View) Knows(name string) bool {
	return slices.Contains(v.Names, name) || slices.ContainsFunc(v.outsiders, func(g admin.BrokerGroup) bool { return g.Name == name })
}
