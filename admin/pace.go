package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/remoting"
)

// Pace is the limit and the current pauses of a group, on any broker. Its methods accept nil, which means none.
type Pace remoting.GroupPace

// with adds what one more broker reports, and notes where each part holds. Where values differ, Group.Attributes tells.
func (p *Pace) with(other *Pace, broker string) *Pace {
	if other == nil {
		return p
	}
	p = cmp.Or(p, new(Pace))
	note := func(brokers *[]string) {
		if !slices.Contains(*brokers, broker) {
			*brokers = append(*brokers, broker)
		}
	}
	if other.MaxReceiveTPS > 0 {
		if p.MaxReceiveTPS == 0 {
			p.MaxReceiveTPS, p.ExactReceiveTPS = other.MaxReceiveTPS, other.ExactReceiveTPS
		}
		note(&p.LimitOnlyOn)
	}
	if other.Paused != nil {
		p.Paused = cmp.Or(p.Paused, other.Paused)
		note(&p.Paused.OnlyOn)
	}
	for _, m := range other.PausedMembers {
		if p.Member(m.ClientID) == nil {
			p.PausedMembers = append(p.PausedMembers, m)
		}
		note(&p.Member(m.ClientID).OnlyOn)
	}
	return p
}

// among clears each OnlyOn or LimitOnlyOn list that names all brokers, because that pause or limit holds everywhere.
// brokers is the total number of brokers. among also sorts the paused members.
func (p *Pace) among(brokers int) {
	if p == nil {
		return
	}
	drop := func(names *[]string) {
		if len(*names) == brokers {
			*names = nil
		}
	}
	drop(&p.LimitOnlyOn)
	if p.Paused != nil {
		drop(&p.Paused.OnlyOn)
	}
	for i := range p.PausedMembers {
		drop(&p.PausedMembers[i].OnlyOn)
	}
	slices.SortFunc(p.PausedMembers, func(a, b remoting.Pause) int { return cmp.Compare(a.ClientID, b.ClientID) })
}

func onlyOn(text string, brokers []string) string {
	if len(brokers) == 0 {
		return text
	}
	return fmt.Sprintf("%s only on %s", text, strings.Join(brokers, ", "))
}

// Member returns the pause of a member, or nil.
func (p *Pace) Member(clientID string) *remoting.Pause {
	if p == nil {
		return nil
	}
	if i := slices.IndexFunc(p.PausedMembers, func(m remoting.Pause) bool { return m.ClientID == clientID }); i >= 0 {
		return &p.PausedMembers[i]
	}
	return nil
}

// Limit writes the messages a second of a Pace that is not nil.
func (p *Pace) Limit() string {
	return strconv.FormatFloat(cmp.Or(p.ExactReceiveTPS, float64(p.MaxReceiveTPS)), 'f', -1, 64)
}

// String returns a few words, such as "paused, at most 1000/s", or "".
func (p *Pace) String() string {
	if p == nil {
		return ""
	}
	var words []string
	if p.Paused != nil {
		words = append(words, PauseText(p.Paused))
	}
	if n := len(p.PausedMembers); n > 0 {
		words = append(words, plural.Count(n, "member")+" paused")
	}
	if p.MaxReceiveTPS > 0 {
		words = append(words, onlyOn(fmt.Sprintf("at most %s/s", p.Limit()), p.LimitOnlyOn))
	}
	return strings.Join(words, ", ")
}

// PauseText returns "paused" with the end of the pause and, unless it holds on all, its brokers; or "" for nil.
func PauseText(p *remoting.Pause) string {
	if p == nil {
		return ""
	}
	return onlyOn(p.Text(), p.OnlyOn)
}

// AllPaused reports whether the group has members, and each has a pause of its own.
func (g *Group) AllPaused() bool {
	return len(g.Members) > 0 && !slices.ContainsFunc(g.Members, func(m Member) bool { return g.Pace.Member(m.ClientID) == nil })
}

// PacedGroups lists the groups that have a limit or a pause on some broker. The pause may have ended.
func (c *Client) PacedGroups(ctx context.Context) (names []string, _ error) {
	configs, _, err := c.allGroupConfigs(ctx)
	for name, config := range configs {
		for _, attributes := range config.attributes {
			if !subscription.PaceOf(attributes).IsZero() {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// MessageClock returns the brokers' time in ms, which may be virtual. It is 0 if no broker tells it.
func (c *Client) MessageClock(ctx context.Context) (int64, error) {
	return c.PauseClock(ctx, toolsGroup)
}

// PauseClock returns the time in ms by which the pauses of a group end, which may be virtual. It is 0 if no broker can
// pause a group.
func (c *Client) PauseClock(ctx context.Context, group string) (int64, error) {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return 0, err
	}
	for _, b := range brokers {
		request := &remoting.GetConsumeStatsRequest{ConsumerGroup: group, Waiting: true}
		reply, err := c.ask(ctx, b.Addr, remoting.GetConsumeStats, request, nil)
		if err != nil {
			return 0, fmt.Errorf("admin: read the clock of %s: %w", b.Name, err)
		}
		if text, ok := reply.Ext.Get(remoting.FieldNow); ok {
			return strconv.ParseInt(string(text), 10, 64)
		}
	}
	return 0, nil
}
