// Package plainacl (internal to WheelMQ) reads ACL 1.0, the plain_acl.yml of RocketMQ 4.4 to 5.3.2, and converts it to
// users of RocketMQ 5.
package plainacl

import (
	"net/netip"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// An ACL is the content of all files.
type ACL struct {
	// Warnings name what is valid and probably not intended. They contain no secrets.
	Warnings []string

	files    []File // for Migrate, which reads some permissions differently
	white    addresses
	accounts []*account
}

// Accounts returns the ACL as the Guard needs it.
func (acl *ACL) Accounts() *auth.Accounts {
	accounts := &auth.Accounts{ByName: make(map[string]*auth.Account), Exempt: acl.white.contains}
	for _, a := range acl.accounts {
		accounts.ByName[a.accessKey] = &auth.Account{
			Name: a.accessKey, Key: signature.NewKey(a.secretKey), Permissions: a, Exempt: a.white.contains,
			Super: a.admin && !a.hasPerms(),
		}
	}
	return accounts
}

// Empty reports whether the ACL admits nobody.
func (acl *ACL) Empty() bool { return len(acl.accounts)+len(acl.white) == 0 }

type account struct {
	accessKey, secretKey string
	white                addresses
	admin                bool
	topics, groups       perms
}

// perms are an account's permissions for topics or for groups: Pub, Sub, both, or none for DENY.
type perms struct {
	byName      map[string]auth.Actions
	names       []string // in file order
	fallback    auth.Actions
	hasFallback bool
	denies      bool // a name has DENY
}

func (p *perms) set(name string, granted auth.Actions) {
	if p.byName == nil {
		p.byName = make(map[string]auth.Actions)
	}
	if _, repeated := p.byName[name]; !repeated {
		p.names = append(p.names, name)
	}
	p.byName[name] = granted
	p.denies = p.denies || granted == 0
}

// hasPerms reports whether the account lists topics or groups. In 4.x such lists bind an admin too.
func (a *account) hasPerms() bool { return len(a.topics.names)+len(a.groups.names) > 0 }

func (a *account) permsOf(t auth.ResourceType) *perms {
	if t == auth.Group {
		return &a.groups
	}
	return &a.topics
}

// Decide implements auth.Permissions. Every account may read metadata; administration takes an admin.
func (a *account) Decide(need auth.Need, _ netip.Addr) auth.Verdict {
	switch {
	case need.Actions&auth.Get != 0 && !need.Private, need.WritesTrace():
		return auth.Allowed
	case a.admin && need.Actions&(auth.Pub|auth.Sub|auth.Get) == 0:
		return auth.Allowed
	case need.Type == auth.Cluster, need.Actions&(auth.Create|auth.Delete) != 0:
		return auth.AdminOnly
	}
	p := a.permsOf(need.Type)
	granted, listed := p.byName[string(need.Name)]
	if !listed {
		granted = p.fallback
	}
	if granted&auth.Sub != 0 {
		granted |= auth.Get | auth.Update // look up messages, move offsets
	}
	if granted&need.Actions == 0 {
		return auth.NoMatch
	}
	return auth.Allowed
}

// DeniesByName reports whether the account lists a topic with DENY.
func (a *account) DeniesByName(need auth.Need, _ netip.Addr) bool {
	granted, listed := a.topics.byName[string(need.Name)]
	return need.Type == auth.Topic && listed && granted == 0
}

// HidesTopics reports whether the account lists any topic with DENY.
func (a *account) HidesTopics() bool { return a.topics.denies }
