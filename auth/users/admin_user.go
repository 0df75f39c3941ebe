package users

import (
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/internal/model/userwire"
	"github.com/wheelmq/wheelmq/remoting"
)

// userRequest decodes a creation or an update. The header's name wins over the body's.
func (c *call) userRequest(verb string) (*userwire.User, error) {
	name, err := c.username()
	if err != nil {
		return nil, err
	}
	info := new(userwire.User)
	if err := c.decode(info); err != nil {
		return nil, err
	}
	if wanted, _ := super.parse(info.UserType, false); wanted && !c.caller.Super() {
		return nil, remoting.Errorf(remoting.SystemError, superOnly, verb)
	}
	if err := bounded.Name.CheckEach("the password", info.Password); err != nil {
		return nil, err
	}
	info.Username = name
	return info, nil
}

func (c *call) createUser() error {
	info, err := c.userRequest("create")
	if err != nil {
		return err
	}
	if err := bounded.Name.CheckEach("the user's name", info.Username); err != nil {
		return err
	}
	if strings.TrimSpace(info.Password) == "" {
		return invalid("password can not be blank")
	}
	if _, err := super.parse(info.UserType, false); err != nil {
		info.UserType = super.no // as in RocketMQ, and the safe reading
	}
	return c.change(info.Username, func(u *User) error {
		if u.Name != "" {
			return invalid("The user is existed")
		}
		u.Name = info.Username
		return u.update(info)
	})
}

func (c *call) updateUser() error {
	info, err := c.userRequest("update")
	if err != nil {
		return err
	}
	return c.change(info.Username, func(u *User) error {
		switch {
		case u.Name == "":
			return invalid("The user is not exist")
		case u.Super && !c.caller.Super():
			return invalid(superOnly, "update")
		}
		return u.update(info)
	})
}

func (c *call) deleteUser() error {
	name, err := c.username()
	if err != nil {
		return err
	}
	return c.change(name, func(u *User) error {
		if u.Super && !c.caller.Super() {
			return invalid(superOnly, "update")
		}
		*u = User{}
		return nil
	})
}

func (c *call) getUser() error {
	name, err := c.username()
	if err != nil {
		return err
	}
	if u, ok := c.directory.Get(name); ok {
		return c.answer(u.info(c.caller.Super()))
	}
	return nil
}

// listUsers includes the passwords for a super user: mqadmin copyUser and stand-alone proxies read them here.
func (c *call) listUsers() error {
	filter := strings.TrimSpace(c.field("filter"))
	var list []userwire.User
	for _, u := range c.directory.List() {
		if strings.Contains(u.Name, filter) {
			list = append(list, u.info(c.caller.Super()))
		}
	}
	if list == nil {
		return nil
	}
	return c.answer(list)
}
