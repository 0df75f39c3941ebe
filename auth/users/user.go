// Package users (internal to WheelMQ) keeps the users and ACLs of RocketMQ 5 in RocketMQ's own directories, serves the
// requests that manage them (3001-3010), and copies them to a stand-alone proxy.
package users

import (
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// subjectPrefix turns a user's name into the subject of its ACL.
const subjectPrefix = "User:"

// A User is a name with its password and ACL. Copies share Policies, so changes replace the slices.
type User struct {
	Name, Password  string
	Super, Disabled bool
	Policies        []auth.Policy

	changedBy request // the last one, while the server runs
}

func (u *User) account() (*auth.Account, error) {
	if u.Name == "" || u.Password == "" {
		return nil, fmt.Errorf("user %q lacks a name or a password", u.Name)
	}
	return u.accountWith(signature.NewKey(u.Password))
}

func (u *User) accountWith(key *signature.Key) (*auth.Account, error) {
	permissions, err := auth.Compile(u.Policies)
	if err != nil {
		return nil, fmt.Errorf("ACL of user %q: %w", u.Name, err)
	}
	return &auth.Account{
		Name: u.Name, Key: key, Super: u.Super, Disabled: u.Disabled, Permissions: permissions,
	}, nil
}

// compile returns users as the Guard needs them.
func compile(users map[string]User) (*auth.Accounts, error) {
	accounts := &auth.Accounts{ByName: make(map[string]*auth.Account, len(users))}
	for name, u := range users {
		account, err := u.account()
		if err != nil {
			return nil, err
		}
		accounts.ByName[name] = account
	}
	return accounts, nil
}

// merge adds a policy to the ACL. Its entries replace, in place, all that the ACL has for the same resource.
func (u *User) merge(policy auth.Policy) {
	u.Policies = slices.Clone(u.Policies)
	i := slices.IndexFunc(u.Policies, func(p auth.Policy) bool { return p.Default == policy.Default })
	if i < 0 {
		u.Policies = append(u.Policies, policy)
		return
	}
	given := make(map[auth.Resource][]auth.Entry)
	for _, entry := range policy.Entries {
		given[entry.Resource] = append(given[entry.Resource], entry)
	}
	var merged []auth.Entry
	for _, entry := range slices.Concat(u.Policies[i].Entries, policy.Entries) {
		if entries, replaced := given[entry.Resource]; replaced {
			merged, given[entry.Resource] = append(merged, entries...), nil
		} else {
			merged = append(merged, entry)
		}
	}
	u.Policies[i].Entries = merged
}

// remove drops the matching entries from the ACL, and the policies that become empty.
func (u *User) remove(matches func(isDefault bool, resource auth.Resource) bool) {
	var kept []auth.Policy
	for _, p := range u.Policies {
		p.Entries = slices.DeleteFunc(slices.Clone(p.Entries), func(e auth.Entry) bool {
			return matches(p.Default, e.Resource)
		})
		if len(p.Entries) > 0 {
			kept = append(kept, p)
		}
	}
	u.Policies = kept
}
