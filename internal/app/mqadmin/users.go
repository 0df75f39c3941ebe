package mqadmin

import (
	"cmp"

	"github.com/wheelmq/wheelmq/internal/model/userwire"
	"github.com/wheelmq/wheelmq/remoting"
)

var (
	userFlag     = flag{"u", "username", required, "user"}
	userTypeFlag = flag{"t", "userType", optional, "Normal or Super"}
)

var createUser = &command{
	name: "createUser", about: "Create a user.", alternative: "users",
	flags: []flag{userFlag, {"p", "password", required, "password"}, userTypeFlag, brokerFlag, clusterFlag},
	run:   func(s *session) error { return s.putUser("create user", remoting.AuthCreateUser) },
}

var updateUser = &command{
	name: "updateUser", about: "Change a user's password, type or status.", alternative: "users",
	flags: []flag{
		userFlag, {"p", "password", optional, "password"}, userTypeFlag, {"s", "userStatus", optional, "enable or disable"},
		brokerFlag, clusterFlag,
	},
	run: func(s *session) error {
		if len(s.userSettings()) != 1 {
			return usagef("Exactly one of the options -p, -t and -s is required")
		}
		return s.putUser("update user", remoting.AuthUpdateUser)
	},
}

func (v values) userSettings() map[string]string {
	return v.named("p", "password", "t", "userType", "s", "userStatus")
}

func (s *session) putUser(action string, code int32) error {
	body := s.userSettings()
	body["username"] = s.values["u"]
	return s.changeAccess(action, code, s.named("u", "username"), body)
}

var deleteUser = &command{
	name: "deleteUser", about: "Delete a user and its ACL.", alternative: "users",
	flags: []flag{userFlag, brokerFlag, clusterFlag},
	run: func(s *session) error {
		return s.changeAccess("delete user", remoting.AuthDeleteUser, s.named("u", "username"), nil)
	},
}

var getUser = &command{
	name: "getUser", about: "Show a user.", alternative: "users",
	flags: []flag{{"u", "username", optional, "user"}, brokerFlag, clusterFlag},
	run: func(s *session) error {
		return readAccess(s, remoting.AuthGetUser, s.named("u", "username"), func(_ string, user userwire.User) bool {
			s.printUsers(user)
			return true
		})
	},
}

var listUser = &command{
	name: "listUser", about: "List users.", alternative: "users",
	flags: []flag{{"f", "filter", optional, "part of the name"}, brokerFlag, clusterFlag},
	run: func(s *session) error {
		return readAccess(s, remoting.AuthListUser, s.named("f", "filter"), func(addr string, users []userwire.User) bool {
			if len(users) == 0 {
				return false
			}
			s.printUsers(users...)
			if s.has("c") {
				s.printf("get user from %s success.\n", addr)
			}
			return true
		})
	},
}

func (s *session) printUsers(users ...userwire.User) {
	const row = "%-16s  %-22s  %-22s  %-22s\n"
	s.printf(row, "#UserName", "#Password", "#UserType", "#UserStatus")
	for _, u := range users {
		s.printf(row, u.Username, cmp.Or(u.Password, "null"), u.UserType, u.UserStatus)
	}
}
