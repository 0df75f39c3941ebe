package plainacl

import (
	"fmt"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/auth/users"
)

// Migrate converts the accounts as migrateAuthFromV1Enabled does, and lists what the conversion changes.
func (acl *ACL) Migrate() (list []users.User, changes []string) {
	acl, _ = parse(acl.files, true) // Parse has accepted these files
	changes = acl.Warnings
	if len(acl.white) > 0 {
		changes = append(changes, "globalWhiteRemoteAddresses is not migrated: clients there need credentials now")
	}
	for _, a := range acl.accounts {
		list = append(list, users.User{Name: a.accessKey, Password: a.secretKey, Super: a.admin, Policies: a.policies()})
		if len(a.white) > 0 {
			changes = append(changes, fmt.Sprintf("whiteRemoteAddress of %q is not migrated", a.accessKey))
		}
		if a.admin && a.hasPerms() {
			changes = append(changes, fmt.Sprintf("admin %q is a super user now: its permissions no longer limit it", a.accessKey))
		}
	}
	return list, changes
}

func (a *account) policies() (policies []auth.Policy) {
	var custom, fallback []auth.Entry
	for _, t := range []auth.ResourceType{auth.Topic, auth.Group} {
		p := a.permsOf(t)
		if p.hasFallback {
			fallback = append(fallback, entry(auth.Resource{Type: t, Pattern: auth.AnyName}, p.fallback))
		}
		for _, name := range p.names {
			if !validName.MatchString(name) {
				continue // it matched nothing, and "T*" must not start to
			}
			resource, granted := auth.Resource{Type: t, Pattern: auth.Literal, Name: name}, p.byName[name]
			custom = append(custom, entry(resource, granted))
			// T=SUB hides a default of PUB in ACL 1.0, but a Custom entry hides only the actions it names.
			if hidden := p.fallback &^ granted; granted != 0 && hidden != 0 {
				fallback = append(fallback, auth.Entry{Resource: resource, Actions: []auth.Actions{hidden}})
			}
		}
	}
	if custom != nil {
		policies = append(policies, auth.Policy{Entries: custom})
	}
	if fallback != nil {
		policies = append(policies, auth.Policy{Default: true, Entries: fallback})
	}
	return policies
}

func entry(resource auth.Resource, granted auth.Actions) auth.Entry {
	switch granted {
	case 0:
		return auth.Entry{Resource: resource, Actions: []auth.Actions{auth.All}}
	case auth.Pub | auth.Sub:
		return auth.Entry{Resource: resource, Actions: []auth.Actions{auth.Pub, auth.Sub}, Allow: true}
	}
	return auth.Entry{Resource: resource, Actions: []auth.Actions{granted}, Allow: true}
}
