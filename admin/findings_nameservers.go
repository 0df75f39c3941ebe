package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxNamedTopics bounds the topics that a finding quotes.
const maxNamedTopics = 5

// A nameServerView is what one name server tells its clients.
type nameServerView struct {
	addr    string
	brokers map[string]remoting.BrokerData
	topics  map[string]bool
}

// nameServerDifferences compares the name servers of the client and of the masters. Each client uses only one at a time, so
// producers and consumers may see different queues.
func (c *Client) nameServerDifferences(ctx context.Context, t *Topology) []finding.Finding {
	addrs := slices.Clone(c.allNameServers())
	for _, r := range t.routedMasters() {
		own, _ := ParseNameServers(r.settings["namesrvAddr"]) // empty with a built-in name server
		addrs = append(addrs, own...)
	}
	slices.Sort(addrs)
	addrs = slices.Compact(addrs)
	if len(addrs) < 2 || c.fixed != nil || len(compareNameServers(c.nameServerViews(ctx, t, addrs))) == 0 {
		return nil
	}
	// Registrations do not arrive everywhere at once, so a difference must show twice.
	return compareNameServers(c.nameServerViews(ctx, t, addrs))
}

// nameServerViews omits the name servers that do not respond. Doctor and the brokers report those that they cannot reach.
func (c *Client) nameServerViews(ctx context.Context, t *Topology, addrs []string) (views []nameServerView) {
	ctx, cancel := limitNameServerWait(ctx)
	defer cancel()
	all, errs := askAll(addrs, func(addr string) (nameServerView, error) { return c.viewOf(ctx, addr) })
	for i, v := range all {
		// A broker's address for its name server, such as localhost, may lead to an unrelated one from here.
		related := slices.Contains(c.allNameServers(), v.addr) || slices.ContainsFunc(t.routedMasters(), func(r *Replica) bool {
			return v.brokers[r.BrokerName].BrokerAddrs[masterID] == r.Address
		})
		if errs[i] == nil && related {
			views = append(views, v)
		}
	}
	// Another cluster may share only some of the name servers.
	foreign := func(_ string, b remoting.BrokerData) bool {
		return !slices.ContainsFunc(t.routedMasters(), func(r *Replica) bool { return r.Cluster == "" || r.Cluster == b.Cluster })
	}
	for i := range views {
		if len(t.Groups) > 0 {
			maps.DeleteFunc(views[i].brokers, foreign)
		}
	}
	topics, _ := askAll(views, func(v nameServerView) (map[string]bool, error) { return c.routedTopics(ctx, v) })
	for i := range views {
		views[i].topics = topics[i] // nil after an error, and then not compared
	}
	return views
}

func (c *Client) viewOf(ctx context.Context, addr string) (nameServerView, error) {
	brokers, err := c.Via([]string{addr}).Registered(ctx)
	maps.DeleteFunc(brokers, func(_ string, b remoting.BrokerData) bool { return len(b.BrokerAddrs) == 0 })
	return nameServerView{addr: addr, brokers: brokers}, err
}

// routedTopics returns nil if a master is missing, as at a standby site, because only masters register topics.
func (c *Client) routedTopics(ctx context.Context, v nameServerView) (map[string]bool, error) {
	topics, clusters := make(map[string]bool), make(map[string]bool)
	for _, b := range v.brokers {
		if b.BrokerAddrs[masterID] == "" {
			return nil, nil
		}
		clusters[b.Cluster] = true
	}
	for cluster := range clusters {
		own, err := c.Via([]string{v.addr}).topicsOfCluster(ctx, cluster)
		if err != nil {
			return nil, err
		}
		maps.Copy(topics, own)
	}
	return topics, nil
}

func compareNameServers(views []nameServerView) (list []finding.Finding) {
	brokers, topics := make(map[string]remoting.BrokerData), make(map[string]bool)
	for _, v := range views {
		maps.Copy(brokers, v.brokers)
		maps.Copy(topics, v.topics)
	}
	for _, v := range views {
		missing := missingKeys(brokers, v.brokers)
		for _, name := range missing {
			list = append(list, finding.NameServersDiffer.Found(
				fmt.Sprintf("%s is not registered with the name server %s, so clients of that name server do not see its messages", name, v.addr),
				"list every name server in that broker's namesrvAddr, and check that it can reach them: wheelmq config set namesrvAddr=LIST --broker "+
					plaintext.ShellWord(name)))
		}
		if names := missingKeys(topics, v.topics); len(missing) == 0 && v.topics != nil && len(names) > 0 {
			list = append(list, finding.NameServersDiffer.Found(
				fmt.Sprintf("the name server %s has no route for topics that other name servers have", v.addr),
				"if they were deleted, repeat the deletion with every name server in --namesrv; otherwise restart that name server",
			).Quoting(strings.Join(names[:min(len(names), maxNamedTopics)], ", ")))
		}
	}
	return list
}

func missingKeys[V any](all, some map[string]V) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool {
		_, found := some[key]
		return found
	})
}
