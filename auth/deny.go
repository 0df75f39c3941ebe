package auth

import (
	"net/netip"

	"github.com/wheelmq/wheelmq/internal/model/provenance"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
)

// denier is implemented by Permissions that can deny a topic by its name or prefix. A catch-all Deny does not count: it
// only says what holds without a grant.
type denier interface {
	// DeniesByName reports whether such an entry decides a need.
	DeniesByName(need Need, from netip.Addr) bool
	// HidesTopics reports whether any such entry denies reading.
	HidesTopics() bool
}

// reading holds the actions that show messages.
const reading = Sub | Get

// DeniesByName implements denier.
func (c *compiled) DeniesByName(need Need, from netip.Addr) bool {
	found := c.match(need, from)
	return found != nil && found.entry.deniesTopic()
}

// HidesTopics implements denier.
func (c *compiled) HidesTopics() bool { return c.hidesTopics }

func (e *Entry) deniesTopic() bool {
	return !e.Allow && e.Resource.Type == Topic && e.Resource.Pattern != AnyName
}

func (c *Caller) denier() denier {
	if c.account == nil || c.Unrestricted() {
		return nil
	}
	d, _ := c.account.Permissions.(denier)
	return d
}

// Denied reports whether an entry denies the caller a topic by its name or prefix.
func (c *Caller) Denied(need Need) bool {
	d := c.denier()
	return d != nil && d.DeniesByName(need, c.claim.From)
}

// HidesNames reports whether a Deny keeps the names within a topic, such as those of its lite topics, from the caller.
func (c *Caller) HidesNames(topic []byte) bool { return c.Denied(OnTopic(topic, reading)) }

// HasHiddenTopics reports whether Hides can be true.
func (c *Caller) HasHiddenTopics() bool {
	d := c.denier()
	return d != nil && d.HidesTopics()
}

// Hides reports whether a Deny keeps the messages of a topic from the caller, wherever they are stored. A record of the
// broker that names no other topic may concern any, so every such Deny hides that record.
func (c *Caller) Hides(topic []byte) bool {
	if name := string(topic); provenance.Waits(name) || topicname.IsOwn(name) {
		return c.HasHiddenTopics()
	}
	return c.Denied(OnTopic(topic, reading)) && !c.May(OnTopic(topic, Sub))
}
