package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

// Survey is Topology for a user who may lack Get on the cluster. Its findings are then those that the user may see.
func (c *Client) Survey(ctx context.Context) (*Topology, error) { return c.topology(ctx, nil) }

// BestInformed returns a client of the name server that knows the most brokers, or c if none answers.
func (c *Client) BestInformed(ctx context.Context) *Client {
	counts, errs := askAll(c.opts.NameServers, func(addr string) (brokers int, _ error) {
		groups, err := c.Via([]string{addr}).Registered(ctx)
		for _, g := range groups {
			brokers += len(g.BrokerAddrs)
		}
		return brokers, err
	})
	if most := slices.Max(append(counts, 0)); most > 0 {
		best := c.Via([]string{c.opts.NameServers[slices.Index(counts, most)]})
		best.peers = nil
		for i, addr := range c.opts.NameServers {
			if errs[i] == nil {
				best.peers = append(best.peers, addr)
			}
		}
		return best
	}
	return c
}

// allNameServers includes the responding name servers that BestInformed has not chosen.
func (c *Client) allNameServers() []string {
	if c.peers != nil {
		return c.peers
	}
	return c.opts.NameServers
}

// Covers reports whether the broker at an address has answered.
func (t *Topology) Covers(addr string) bool {
	return slices.ContainsFunc(t.Groups, func(g *ReplicaGroup) bool {
		return len(g.where(func(r *Replica) bool { return r.ownAddress == addr })) > 0
	})
}

// askFindings returns what a broker has found. RocketMQ's brokers find nothing.
func (c *Client) askFindings(ctx context.Context, r *Replica) (list []finding.Finding) {
	err := c.read(ctx, r.Address, remoting.GetFindings, nil, &list)
	if unless(err, remoting.RequestCodeNotSupported, remoting.NoPermission) != nil {
		list = append(list, unchecked(err))
	} else if err != nil && r.settings != nil {
		list = append(list, finding.Unchecked.Found("this broker's release does not report findings", "upgrade it; until then, read its /health"))
	}
	if r.err != nil {
		return list
	}
	// The broker's status has the same problems, each with its own remedy.
	list = slices.DeleteFunc(list, finding.RepeatsReplicaStatus)
	notices, noticesErr := c.Notices(ctx, r.Address)
	if err == nil && unless(noticesErr, remoting.NoPermission) != nil {
		list = append(list, unchecked(noticesErr))
	}
	for _, notice := range notices {
		// A broker may have put the same text into a finding. Its wording does not matter.
		if !slices.ContainsFunc(list, func(f finding.Finding) bool { return strings.Contains(f.Evidence, notice) }) {
			list = append(list, finding.NoEffect.Found("a property or a setting has no effect",
				"correct it; the broker reports a client's mistake for a day after it last occurred").Quoting(notice))
		}
	}
	return list
}

// nameServerPatience keeps a hung name server from delaying a survey by a full timeout.
const nameServerPatience = 2 * time.Second

// limitNameServerWait also leaves most of a short deadline, such as that of a console page, to the rest of the survey.
func limitNameServerWait(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if left := deadline.Sub(time.UnixMilli(clock.Real{}.NowMillis())); ok && left < nameServerPatience {
		return context.WithTimeout(ctx, left/3)
	}
	return calllimit.Context(ctx, nameServerPatience)
}

// nameServerFindings asks every name server, because each client uses only one.
func (c *Client) nameServerFindings(ctx context.Context, t *Topology) []finding.Finding {
	if t.Refusal() != nil { // brokers do not show such findings to this user either
		return nil
	}
	ctx, cancel := limitNameServerWait(ctx)
	defer cancel()
	// Errors are expected: older name servers lack this request, and brokers report unreachable ones.
	lists, _ := askAll(c.allNameServers(), func(addr string) (list []finding.Finding, err error) {
		err = c.read(ctx, addr, remoting.GetFindings, nil, &list)
		return list, err
	})
	return slices.DeleteFunc(slices.Concat(lists...), func(f finding.Finding) bool {
		return c.cluster != "" && !finding.ConcernsCluster(f, c.cluster)
	})
}

func unchecked(cause error) finding.Finding {
	return finding.Unchecked.Found("a check has failed", "try again; if the problem persists, check the server's log").Quoting(cause.Error())
}

// label is the broker's name in a finding.
func (r *Replica) label() string {
	if r.routed {
		return r.BrokerName
	}
	return r.BrokerName + " at " + r.Address
}

// findingsOf converts problems.
func findingsOf(kind finding.Kind, problems ...replica.Problem) (list []finding.Finding) {
	for _, p := range problems {
		f := cmp.Or(p.Kind, kind).Found(p.What, p.Remedy)
		f.Severity, f.Command = finding.Severity(p.State), p.Command
		list = append(list, f)
	}
	return list
}

// absentFindings names the groups whose last broker has gone, unless a controller has told of them.
func (c *Client) absentFindings(ctx context.Context, t *Topology) (list []finding.Finding, _ error) {
	groups, err := c.BrokerGroups(ctx, c.rememberedGroups(ctx, t))
	for _, absent := range groups {
		told := slices.ContainsFunc(t.Groups, func(g *ReplicaGroup) bool { return g.Name == absent.Name })
		if len(absent.Addrs) == 0 && !told && c.covers(absent.Cluster) {
			list = append(list, finding.NoMaster.Found("no broker of "+absent.Name+" is registered, so its messages are unavailable",
				"start one or, if the broker group has been decommissioned, run wheelmq cluster forget "+plaintext.ShellWord(absent.Name)))
		}
	}
	return list, err
}

// rememberedGroups returns the groups with which the masters share keys. Unlike a name server, a master remembers them after a restart.
func (c *Client) rememberedGroups(ctx context.Context, t *Topology) map[string]remoting.BrokerData {
	if c.fixed != nil { // no name server could confirm them
		return nil
	}
	masters := slices.DeleteFunc(t.routedMasters(), func(r *Replica) bool { return !r.Writable || r.settings == nil })
	// A master that fails is a finding already, and an older one remembers nothing.
	statuses, _ := askAll(masters, func(r *Replica) (status remoting.DrainStatus, err error) {
		err = c.post(ctx, r.Address, remoting.GetDrainStatus, map[string]bool{"peersOnly": true}, 0, &status)
		return status, err
	})
	groups := make(map[string]remoting.BrokerData)
	for i, status := range statuses {
		for _, name := range status.Peers {
			if !slices.Contains(status.Left, name) {
				groups[name] = remoting.BrokerData{BrokerName: name, Cluster: masters[i].Cluster}
			}
		}
	}
	return groups
}

func (c *Client) covers(cluster string) bool { return c.cluster == "" || c.cluster == cluster }

func (t *Topology) routedMasters() (masters []*Replica) {
	for _, g := range t.Groups {
		masters = append(masters, g.where(func(r *Replica) bool { return r.routed })...)
	}
	return masters
}

func (t *Topology) writableMasters() (masters []Broker) {
	for _, r := range t.routedMasters() {
		if r.Writable {
			masters = append(masters, Broker{Name: r.BrokerName, Addr: r.Address})
		}
	}
	return masters
}

// laneFindings names the lanes that make messages wait. Only all masters together can tell.
func (c *Client) laneFindings(ctx context.Context, t *Topology) (list []finding.Finding) {
	masters := t.writableMasters()
	if len(masters) == 0 {
		return nil
	}
	c = c.Among(masters, c.opts.Local)
	lanes, err := c.KnownLanes(ctx, "", false)
	if slices.ContainsFunc(lanes, func(l Lane) bool { return l.State == lane.Open && l.Members == 0 }) {
		lanes, err = c.KnownLanes(ctx, "", true) // counting reads messages
	}
	if err != nil {
		return append(list, unchecked(err))
	}
	for _, l := range lanes {
		if f := l.finding(); f.Kind != "" {
			list = append(list, f.About(l.Base, ""))
		}
	}
	return list
}

func (l *Lane) finding() (f finding.Finding) {
	args := plaintext.ShellWord(l.Base) + " " + plaintext.ShellWord(l.Name)
	switch {
	case l.Warning() != "":
		f = finding.Lane.Found(l.Warning(), "run wheelmq lanes close "+args)
	case len(l.OpenOn) > 0:
		f = finding.Lane.Found(fmt.Sprintf("the lane %s of %s is open only on %s", l.Name, l.Base, strings.Join(l.OpenOn, ", ")),
			"run wheelmq lanes open "+args)
	case l.State == lane.Open && l.Members == 0 && l.Waiting > 0:
		f = finding.Lane.Found(fmt.Sprintf("the lane %s has no member and keeps %s from %s", l.Name, l.WaitingText(), l.Base),
			fmt.Sprintf("start a consumer of %s, or run wheelmq lanes close %s", l.Group, args))
	case l.State != lane.Open && l.Members > 0 && !l.Former:
		f = finding.Lane.Found(fmt.Sprintf("the lane %s of %s is closed, so the consumers of %s receive no messages", l.Name, l.Base, l.Group),
			"stop them, or run wheelmq lanes open "+args)
	case l.State == lane.Closing:
		f = finding.Lane.Found(fmt.Sprintf("the lane %s is handing its messages over to %s", l.Name, l.Base),
			"wheelmq lanes shows the remaining messages and retries")
		f.Severity = finding.Note
	}
	return f
}
