// Package httpauth (internal to WheelMQ) applies access control to the HTTP port.
//
// A client sends a user's name and password by basic authentication, or as the bearer token "name:password".
package httpauth

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// Probes are the paths that may be open. Closed, they need Get on the cluster, as the history does. Every other path
// needs Update, even to read: the APIs return messages of all topics.
var Probes = []string{"/health", "/ready", "/live", "/metrics"}

// historyPath returns only figures, which the console shows to the same users.
const historyPath = "/admin/history"

// forSuperUsers names what a path serves if it needs a super user and accepts no token. It returns "" for other paths.
func forSuperUsers(path string) string {
	switch {
	case path == "/admin/backup": // it contains the users' passwords
		return "a backup"
	case strings.HasPrefix(path, "/admin/profiles/"): // they cover the whole process, including a program that embeds the server
		return "a profile"
	}
	return ""
}

// NameServersPath lists the name servers, as RocketMQ's address server does. Every user may read it.
const NameServersPath = "/rocketmq/nsaddr"

// A Filter guards a whole HTTP server.
type Filter struct {
	Guard *auth.Guard
	Open  []string // the probes that need no credentials
	// Tokens are bearer tokens that stand in for a user, by path prefix. Empty ones admit nobody.
	Tokens map[string]string
}

// admittedKey holds whether the admitted user is a super user.
type admittedKey struct{}

// Admitted reports whether a Filter has verified the request's user and its permission.
func Admitted(r *http.Request) bool { return r.Context().Value(admittedKey{}) != nil }

// Super reports whether a Filter has verified that the request comes from a super user.
func Super(r *http.Request) bool { return r.Context().Value(admittedKey{}) == true }

// Wrap returns a handler that passes permitted requests to next.
func (f Filter) Wrap(next http.Handler) http.Handler {
	// A browser repeats basic credentials on requests that other sites trigger.
	sameOrigin := http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(f.Open, r.URL.Path) || (f.hasToken(r) && forSuperUsers(r.URL.Path) == "") {
			next.ServeHTTP(w, r)
			return
		}
		caller, err := f.check(r)
		if err != nil {
			refuse(w, caller.Known(), err)
			return
		}
		sameOrigin.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), admittedKey{}, caller.Super())))
	})
}

func (f Filter) hasToken(r *http.Request) bool {
	for prefix, token := range f.Tokens {
		if token != "" && strings.HasPrefix(r.URL.Path, prefix) && signature.NewKey(token).Is(Bearer(r)) {
			return true
		}
	}
	return false
}

// Who names the sender of a request for the log: its address, after the user that a Filter has verified.
func Who(r *http.Request) string {
	if name, _ := Credentials(r); name != "" && Admitted(r) {
		return name + "@" + r.RemoteAddr
	}
	return r.RemoteAddr
}

// Credentials returns the name and the password that a request claims.
func Credentials(r *http.Request) (name, password string) {
	name, password, ok := r.BasicAuth()
	if !ok {
		if name, password, ok = strings.Cut(Bearer(r), ":"); !ok {
			name = "" // a mistyped token must not reach the log as a user name
		}
	}
	return name, password
}

// Identify verifies the name and password of a request.
func Identify(guard *auth.Guard, r *http.Request) auth.Caller {
	name, password := Credentials(r)
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // an invalid address satisfies no source condition
	claim := auth.Claim{AccessKey: []byte(name), From: peer.Addr(), Request: "HTTP", NeedsProof: true}
	return guard.Identify(claim, func(key *signature.Key) bool { return key.Is(password) })
}

func (f Filter) check(r *http.Request) (auth.Caller, error) {
	caller := Identify(f.Guard, r)
	if what := forSuperUsers(r.URL.Path); what != "" && caller.Known() && !caller.Super() {
		return caller, caller.Refuse(auth.NotAdmin, what+" needs a super user")
	}
	if r.URL.Path == NameServersPath && caller.Known() {
		return caller, nil
	}
	action := auth.Update
	if slices.Contains(Probes, r.URL.Path) || r.URL.Path == historyPath {
		action = auth.Get
	}
	return caller, caller.Require(f.Guard.OnCluster(action))
}

// Bearer returns the bearer token of a request, or "".
func Bearer(r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	return ""
}

// refuse answers in the error format of the APIs.
func refuse(w http.ResponseWriter, known bool, err error) {
	status, kind, text := Explain(known, err)
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", Challenge)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]string{"kind": kind, "error": text}) // fails only if the client left
}
