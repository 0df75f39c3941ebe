package users

import (
	"strings"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/model/userwire"
	"github.com/wheelmq/wheelmq/remoting"
)

// A choice is one of RocketMQ's enums with two values, read as a bool. They are stored as 1 and 2.
type choice struct{ yes, no string }

var (
	super   = choice{"Super", "Normal"}
	enabled = choice{"enable", "disable"}
	custom  = choice{"Custom", "Default"}
	allow   = choice{"Allow", "Deny"}
)

func (c choice) word(v bool) string {
	if v {
		return c.yes
	}
	return c.no
}

func (choice) number(v bool) int {
	if v {
		return 1
	}
	return 2
}

// parse returns the value of a word. An empty or unknown word yields fallback, and an unknown one an error too.
func (c choice) parse(word string, fallback bool) (bool, error) {
	switch word = strings.TrimSpace(word); {
	case word == "":
		return fallback, nil
	case strings.EqualFold(word, c.yes), strings.EqualFold(word, c.no):
		return strings.EqualFold(word, c.yes), nil
	}
	return fallback, invalid("%.64q is neither %s nor %s.", word, c.yes, c.no)
}

// invalid refuses a change with the code that RocketMQ uses for it.
func invalid(format string, args ...any) error {
	return remoting.Errorf(remoting.NoPermission, format, args...)
}

var errResource = invalid("The resource is null.")

func (u *User) info(withPassword bool) userwire.User {
	info := userwire.User{Username: u.Name, UserType: super.word(u.Super), UserStatus: enabled.word(!u.Disabled)}
	if withPassword {
		info.Password = u.Password
	}
	return info
}

// update applies the members of info that are set.
func (u *User) update(info *userwire.User) (err error) {
	if strings.TrimSpace(info.Password) != "" {
		u.Password = info.Password
	}
	if u.Super, err = super.parse(info.UserType, u.Super); err != nil {
		return err
	}
	on, err := enabled.parse(info.UserStatus, !u.Disabled)
	u.Disabled = !on
	return err
}

func (u *User) acl() userwire.ACL {
	acl := userwire.ACL{Subject: subjectPrefix + u.Name}
	for _, policy := range u.Policies {
		p := userwire.Policy{PolicyType: custom.word(!policy.Default)}
		for _, entry := range policy.Entries {
			e := userwire.Entry{Resource: entry.Resource.String(), Decision: allow.word(entry.Allow), SourceIPs: entry.SourceIPs}
			for _, action := range entry.Actions {
				e.Actions = append(e.Actions, action.String())
			}
			p.Entries = append(p.Entries, e)
		}
		acl.Policies = append(acl.Policies, p)
	}
	return acl
}

// parseACL returns at most one Custom and one Default policy.
func parseACL(a userwire.ACL) (policies []auth.Policy, err error) {
	position := make(map[bool]int)
	for _, p := range a.Policies {
		isCustom, err := custom.parse(p.PolicyType, true)
		if err != nil {
			return nil, err
		}
		if len(p.Entries) == 0 {
			return nil, invalid("The policy entries is empty.")
		}
		if _, ok := position[isCustom]; !ok {
			position[isCustom] = len(policies)
			policies = append(policies, auth.Policy{Default: !isCustom})
		}
		policy := &policies[position[isCustom]]
		for _, e := range p.Entries {
			entry, err := parseEntry(e)
			if err != nil {
				return nil, err
			}
			policy.Entries = append(policy.Entries, entry)
		}
	}
	return policies, nil
}

func parseEntry(e userwire.Entry) (entry auth.Entry, err error) {
	var ok bool
	if entry.Resource, ok = auth.ParseResource(e.Resource); !ok {
		return entry, errResource
	}
	if entry.Actions, err = parseActions(e.Actions); err != nil {
		return entry, err
	}
	for _, source := range e.SourceIPs {
		if _, err := auth.ParseSource(source); err != nil {
			return entry, invalid("The source ip is invalid.")
		}
		entry.SourceIPs = append(entry.SourceIPs, strings.TrimSpace(source))
	}
	if entry.Allow, err = allow.parse(e.Decision, false); err != nil || strings.TrimSpace(e.Decision) == "" {
		return entry, invalid("The decision is null or illegal.")
	}
	return entry, nil
}

func parseActions(names []string) (actions []auth.Actions, err error) {
	for _, name := range names {
		switch action, ok := auth.ParseAction(name); {
		case action == auth.Any:
			return nil, invalid("The actions can not be Any.")
		case ok:
			actions = append(actions, action)
		case err == nil:
			err = invalid("The action %.64q is unknown.", name)
		}
	}
	if len(actions) == 0 {
		return nil, invalid("The actions is empty.")
	}
	return actions, err
}

// parseSubject returns the user that a subject names.
func parseSubject(subject string) (string, error) {
	kind, name, _ := strings.Cut(subject, ":")
	if !strings.EqualFold(kind+":", subjectPrefix) {
		return "", remoting.Errorf(remoting.SystemError, "The subject must be User:<name>, not %.64q.", subject)
	}
	return name, nil
}
