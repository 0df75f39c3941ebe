package users

import (
	"errors"
	"fmt"
	"math/bits"
	"strings"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// The values of RocketMQ's directories: JSON with enums as numbers.
type (
	storedUser struct {
		Password    string `json:"password,omitempty"`
		SubjectType int    `json:"subjectType"`
		UserStatus  int    `json:"userStatus,omitempty"`
		UserType    int    `json:"userType,omitempty"`
		Username    string `json:"username"`
	}
	storedACL struct {
		Policies []storedPolicy `json:"policies"`
		Subject  storedUser     `json:"subject"`
	}
	storedPolicy struct {
		Entries    []storedEntry `json:"entries"`
		PolicyType int           `json:"policyType"`
	}
	storedEntry struct {
		Actions     []uint `json:"actions"`
		Decision    int    `json:"decision"`
		Environment struct {
			SourceIPs []string `json:"sourceIps,omitempty"`
		} `json:"environment"`
		Resource struct {
			Name    string            `json:"resourceName,omitempty"`
			Pattern auth.Pattern      `json:"resourcePattern"`
			Type    auth.ResourceType `json:"resourceType"`
		} `json:"resource"`
	}
)

const subjectTypeUser = 1

func encodeStored(users map[string]User) (userValues, aclValues map[string]string, err error) {
	userValues, aclValues = make(map[string]string), make(map[string]string)
	put := func(values map[string]string, key string, v any) {
		data, failed := fastjson.Marshal(v)
		values[key], err = string(data), errors.Join(err, failed)
	}
	for name, u := range users {
		put(userValues, name, storedUser{
			Username: name, Password: u.Password, SubjectType: subjectTypeUser,
			UserStatus: enabled.number(!u.Disabled), UserType: super.number(u.Super),
		})
		acl := storedACL{Subject: storedUser{Username: name, SubjectType: subjectTypeUser}}
		for _, policy := range u.Policies {
			acl.Policies = append(acl.Policies, storePolicy(policy))
		}
		if len(acl.Policies) > 0 {
			put(aclValues, subjectPrefix+name, acl)
		}
	}
	return userValues, aclValues, err
}

func storePolicy(policy auth.Policy) storedPolicy {
	p := storedPolicy{PolicyType: custom.number(!policy.Default)}
	for _, entry := range policy.Entries {
		e := storedEntry{Decision: allow.number(entry.Allow)}
		e.Environment.SourceIPs = entry.SourceIPs
		e.Resource.Name = entry.Resource.Name
		e.Resource.Pattern = entry.Resource.Pattern
		e.Resource.Type = entry.Resource.Type
		for _, action := range entry.Actions {
			e.Actions = append(e.Actions, uint(bits.TrailingZeros16(uint16(action))))
		}
		p.Entries = append(p.Entries, e)
	}
	return p
}

// decodeStored joins the two directories. It drops ACLs without a user.
func decodeStored(userValues, aclValues map[string]string) (map[string]User, error) {
	users := make(map[string]User, len(userValues))
	for name, value := range userValues {
		var s storedUser
		if fastjson.Unmarshal([]byte(value), &s) != nil {
			// The decoder's error would quote the password.
			return nil, fmt.Errorf("%s: the record of user %q is malformed", usersDir, name)
		}
		users[name] = User{
			Name: name, Password: s.Password,
			Super: s.UserType == super.number(true), Disabled: s.UserStatus > enabled.number(true),
		}
	}
	for subject, value := range aclValues {
		u, ok := users[strings.TrimPrefix(subject, subjectPrefix)]
		if !ok {
			continue
		}
		var err error
		if u.Policies, err = loadPolicies(value); err != nil {
			return nil, fmt.Errorf("%s: ACL of user %q: %w", aclsDir, u.Name, err)
		}
		users[u.Name] = u
	}
	return users, nil
}

func loadPolicies(value string) (policies []auth.Policy, err error) {
	var acl storedACL
	if err := fastjson.Unmarshal([]byte(value), &acl); err != nil {
		return nil, err
	}
	for _, p := range acl.Policies {
		policy := auth.Policy{Default: p.PolicyType == custom.number(false)}
		for _, e := range p.Entries {
			entry, err := e.load()
			if err != nil {
				return nil, err
			}
			policy.Entries = append(policy.Entries, entry)
		}
		policies = append(policies, policy)
	}
	return policies, nil
}

func (e *storedEntry) load() (auth.Entry, error) {
	r := auth.Resource{Type: e.Resource.Type, Pattern: e.Resource.Pattern, Name: e.Resource.Name}
	if r.Type == auth.AnyType {
		r.Pattern, r.Name = auth.AnyName, ""
	}
	entry := auth.Entry{Resource: r, SourceIPs: e.Environment.SourceIPs, Allow: e.Decision == allow.number(true)}
	if r.Type < auth.AnyType || r.Type > auth.Group || r.Pattern < auth.AnyName || r.Pattern > auth.Prefix {
		return entry, fmt.Errorf("unknown resource type %d or pattern %d", r.Type, r.Pattern)
	}
	for _, n := range e.Actions {
		action := auth.Actions(1) << n
		if action < auth.All || action > auth.List {
			return entry, fmt.Errorf("unknown action %d", n)
		}
		entry.Actions = append(entry.Actions, action)
	}
	return entry, nil
}
