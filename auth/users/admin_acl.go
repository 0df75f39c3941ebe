package users

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/internal/model/userwire"
	"github.com/wheelmq/wheelmq/remoting"
)

// putACL serves both creation and update, which are the same in RocketMQ.
func (c *call) putACL() error {
	var acl userwire.ACL
	if err := c.decode(&acl); err != nil {
		return err
	}
	if len(acl.Policies) == 0 {
		return remoting.Errorf(remoting.SystemError, "The body of acl is null")
	}
	name, err := parseSubject(cmp.Or(acl.Subject, c.field("subject")))
	if err != nil {
		return err
	}
	policies, err := parseACL(acl)
	if err != nil {
		return err
	}
	return c.change(name, func(u *User) error {
		if u.Name == "" {
			return invalid("The subject of %s is not exist.", subjectPrefix+name)
		}
		before := u.aclBytes()
		for _, policy := range policies {
			u.merge(policy)
		}
		if size := u.aclBytes(); size > before {
			return bounded.Row.Check("with these rules the user's ACL", size)
		}
		return nil
	})
}

func (u *User) aclBytes() int {
	encoded, _ := json.Marshal(u.acl()) // plain data cannot fail
	return len(encoded)
}

// deleteACL removes the entries for one resource, or the whole ACL if the request names none. WheelMQ's
// commands list more resources in the body, because each change rewrites the user. The reply then has the field "listed".
func (c *call) deleteACL() error {
	name, err := parseSubject(c.field("subject"))
	if err != nil {
		return err
	}
	isCustom, err := custom.parse(c.field("policyType"), true)
	if err != nil {
		return err
	}
	text := strings.TrimSpace(c.field("resource"))
	resource, ok := auth.ParseResource(text)
	if !ok && text != "" {
		return errResource
	}
	named := map[auth.Resource]bool{resource: true}
	var more []string
	if json.Unmarshal(c.ex.Req.Body, &more) == nil { // RocketMQ ignores any body
		c.ex.Reply.Ext.Bool("listed", true)
	}
	for _, other := range more {
		if resource, ok = auth.ParseResource(other); !ok {
			return errResource
		}
		named[resource] = true
	}
	return c.change(name, func(u *User) error {
		switch {
		case u.Name == "":
			return errNoSubject
		case len(u.Policies) == 0:
			return invalid("The acl is not exist.")
		}
		u.remove(func(isDefault bool, r auth.Resource) bool {
			return text == "" || (isDefault != isCustom && named[r])
		})
		return nil
	})
}

func (c *call) getACL() error {
	name, err := parseSubject(c.field("subject"))
	if err != nil {
		return err
	}
	switch u, ok := c.directory.Get(name); {
	case !ok:
		return errNoSubject
	case len(u.Policies) > 0:
		return c.answer(u.acl())
	}
	return nil
}

func (c *call) listACLs() error {
	subject, resource := strings.TrimSpace(c.field("subjectFilter")), strings.TrimSpace(c.field("resourceFilter"))
	var list []userwire.ACL
	for _, u := range c.directory.List() {
		u.remove(func(_ bool, r auth.Resource) bool { return !strings.Contains(r.String(), resource) })
		if len(u.Policies) > 0 && strings.Contains(subjectPrefix+u.Name, subject) {
			list = append(list, u.acl())
		}
	}
	if list == nil {
		return nil
	}
	return c.answer(list)
}
