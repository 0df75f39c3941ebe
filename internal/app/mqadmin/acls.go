package mqadmin

import (
	"strings"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/userwire"
	"github.com/wheelmq/wheelmq/remoting"
)

var (
	subjectFlag = flag{"s", "subject", required, "User:NAME"}
	ruleFlags   = []flag{
		subjectFlag,
		{"r", "resources", required, "list such as Topic:orders,Group:*"},
		{"a", "actions", required, "list such as Pub,Sub"},
		{"d", "decision", required, "Allow or Deny"},
		{"i", "sourceIp", optional, "list of client addresses or networks"},
		brokerFlag, clusterFlag,
	}
)

var createACL = &command{
	name: "createAcl", about: "Add rules to a user's ACL.", alternative: "acl", flags: ruleFlags,
	run: func(s *session) error { return s.putACL("create acl", remoting.AuthCreateACL) },
}

var updateACL = &command{
	name: "updateAcl", about: "Change rules of a user's ACL.", alternative: "acl", flags: ruleFlags,
	run: func(s *session) error { return s.putACL("update acl", remoting.AuthUpdateACL) },
}

func (s *session) putACL(action string, code int32) error {
	list := func(name string) []string {
		return collect.Map(strings.FieldsFunc(s.values[name], func(r rune) bool { return r == ',' }), strings.TrimSpace)
	}
	entries := collect.Map(list("r"), func(resource string) userwire.Entry {
		return userwire.Entry{Resource: resource, Actions: list("a"), SourceIPs: list("i"), Decision: s.values["d"]}
	})
	body := userwire.ACL{Subject: s.values["s"], Policies: []userwire.Policy{{PolicyType: "Custom", Entries: entries}}}
	return s.changeAccess(action, code, s.named("s", "subject"), body)
}

var deleteACL = &command{
	name: "deleteAcl", about: "Delete a user's ACL, or one of its rules.", alternative: "acl",
	flags: []flag{subjectFlag, {"r", "resources", optional, "resource of the rule"}, brokerFlag, clusterFlag},
	run: func(s *session) error {
		return s.changeAccess("delete acl", remoting.AuthDeleteACL, s.named("s", "subject", "r", "resource"), nil)
	},
}

var getACL = &command{
	name: "getAcl", about: "Show a user's ACL on each master.", alternative: "acl",
	flags: []flag{{"s", "subject", optional, "User:NAME"}, brokerFlag, clusterFlag},
	run: func(s *session) error {
		return readAccess(s, remoting.AuthGetACL, s.named("s", "subject"), func(_ string, acl userwire.ACL) bool {
			s.printACLs(acl)
			return false
		})
	},
}

var listACL = &command{
	name: "listAcl", about: "List the ACLs of each master.", alternative: "acl",
	flags: []flag{{"s", "subject", optional, "part of the subject"}, {"r", "resource", optional, "part of a resource"}, brokerFlag, clusterFlag},
	run: func(s *session) error {
		filters := s.named("s", "subjectFilter", "r", "resourceFilter")
		return readAccess(s, remoting.AuthListACL, filters, func(_ string, acls []userwire.ACL) bool {
			s.printACLs(acls...)
			return false
		})
	},
}

func (s *session) printACLs(acls ...userwire.ACL) {
	const row = "%-16s  %-10s  %-22s  %-20s  %-24s  %-10s\n"
	if len(acls) > 0 {
		s.printf(row, "#Subject", "#PolicyType", "#Resource", "#Actions", "#SourceIp", "#Decision")
	}
	for _, acl := range acls {
		if len(acl.Policies) == 0 {
			s.printf(row, acl.Subject, "", "", "", "", "")
		}
		for _, policy := range acl.Policies {
			for _, e := range policy.Entries {
				s.printf(row, acl.Subject, policy.PolicyType, e.Resource, stringsText(e.Actions), stringsText(e.SourceIPs), e.Decision)
			}
		}
	}
}
