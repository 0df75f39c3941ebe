package testapi

import (
	"net/http"
	"strings"
	"testing"
)

func TestUsers(t *testing.T) {
	t.Parallel()
	const shop = "/admin/users/shop"
	s := start(t, "--admin-token=the-token", "authenticationEnabled=true", "authorizationEnabled=true",
		`initAuthenticationUser={"username":"root","password":"hush-root"}`)
	s.token = "root:hush-root"
	answers := func(method, path string, body any, want string) {
		t.Helper()
		if got := string(s.ok(t, method, path, body).body); !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s %s: %s, want %s", method, path, got, want)
		}
	}
	generated := into[struct{ Password string }](t, s.post(t, "/admin/users", `{"name":"shop","producer":["orders"]}`)).Password
	s.fails(t, "POST", "/admin/users", `{"name":"x","consumer":["orders"]}`, http.StatusBadRequest, "invalid", "its group")
	s.fails(t, "GET", "/admin/users/x", nil, http.StatusNotFound, "not-found", "no user")
	answers("POST", "/admin/users", `{"name":"second","super":true,"password":"hush-second"}`, `"super":true`)
	answers("GET", "/admin/users", nil, `"name":"shop"`)
	answers("GET", shop+"/check?action=Pub&resource=Topic:orders", nil, `"allowed":true,"cause":"rule"`)
	answers("POST", shop+"/revoke", `{"producer":["orders"]}`, `"rules":[]`)
	answers("POST", shop, `{"maxSendTps":500}`, `"maxSendTps":500`)
	answers("GET", shop, nil, `"maxSendTps":500`)
	answers("POST", shop+"/grant", `{"actions":["Update"],"resources":["Cluster:*"]}`, `"actions":["Update"]`)

	s.token = "second:hush-second"
	answers("POST", "/admin/users/second/password", `{"password":"hush-new"}`, `"name":"second"`)
	s.fails(t, "GET", shop, nil, http.StatusUnauthorized, "unauthorized", "password")
	s.token = "second:hush-new"
	answers("POST", shop, `{"disabled":true}`, `"disabled":true`)
	answers("DELETE", shop+"/acl", nil, `"rules":[]`)
	answers("DELETE", shop, nil, `"users":[]`)
	if log := s.log.String(); strings.Contains(log, "hush") || strings.Contains(log, generated) {
		t.Errorf("the log has a password:\n%s", log)
	}
}
