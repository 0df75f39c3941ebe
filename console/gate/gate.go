// Package gate (internal to WheelMQ) decides who may use the console, and for what.
package gate

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/internal/model/provenance"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// The refusals of Admit, besides an *auth.Refusal.
var (
	ErrForeign  = errors.New("another web site made the request")
	ErrNotLocal = errors.New("the request does not come from this machine")
	ErrToken    = errors.New("the token is missing or wrong")
	ErrPassword = errors.New("the user name or password is missing or wrong")
)

// A Gate admits visitors. The zero Gate admits only this machine.
type Gate struct {
	Users                 *auth.Guard // nil if the server checks no users
	AdminToken, TestToken string
}

// A Visitor is an admitted person or program. Every Visitor may see names, counts and settings.
type Visitor struct {
	Name      string
	MayChange bool // may do what /admin/ offers
	MayTest   bool // may do what /test/ offers
	Super     bool // is a super user, and so may change users

	user *auth.Caller
}

// MayRead reports whether the visitor may see the messages of a topic, or of all topics if it is empty. A visitor who is
// denied a topic may not see the whole of one that holds the messages of others.
func (v Visitor) MayRead(topic string) bool {
	return v.MayReadSome(topic) && (v.user == nil || !v.user.HasHiddenTopics() || !provenance.Mixed(topic))
}

// MayReadMessage reports whether the visitor may see one message that is in a topic, or bound for it.
func (v Visitor) MayReadMessage(topic string, properties map[string]string) bool {
	origin := topic
	if message.IsDerived(topic) {
		origin = properties[message.PropertyRetryTopic]
	}
	return v.MayReadSome(topic) && (v.user == nil || !v.user.Hides([]byte(origin)))
}

// MayList reports whether the visitor may see the names within a topic, such as those of its lite topics.
func (v Visitor) MayList(topic string) bool {
	return v.user == nil || !v.user.HidesNames([]byte(topic))
}

// MayReadSome is MayRead for a list that asks MayReadMessage about each row.
func (v Visitor) MayReadSome(topic string) bool {
	return v.MayChange || v.MayTest || (v.user != nil && topic != "" && v.user.May(auth.OnTopic([]byte(topic), auth.Sub)))
}

// Admit identifies the sender of a request.
func (g Gate) Admit(r *http.Request) (Visitor, error) {
	if foreign(r) {
		return Visitor{}, ErrForeign
	}
	local := g.Users == nil && httpauth.Remote(r) == ""
	admin, tester := hasToken(r, g.AdminToken), hasToken(r, g.TestToken)
	switch {
	case admin || tester:
		return Visitor{Name: "token", MayChange: admin, MayTest: tester || (local && g.TestToken == "")}, nil
	case g.Users != nil:
		return g.admitUser(r)
	case g.AdminToken != "" || g.TestToken != "":
		return Visitor{}, ErrToken
	case !local:
		return Visitor{}, ErrNotLocal
	}
	return Visitor{Name: "local", MayChange: true, MayTest: true}, nil
}

func (g Gate) admitUser(r *http.Request) (Visitor, error) {
	user := httpauth.Identify(g.Users, r)
	if user.May(g.Users.OnCluster(auth.Update)) {
		return Visitor{Name: user.Name(), MayChange: true, MayTest: true, Super: user.Super()}, nil
	}
	err := user.Require(g.Users.OnCluster(auth.Get))
	if err == nil {
		return Visitor{Name: user.Name(), user: &user}, nil
	}
	if refusal, ok := errors.AsType[*auth.Refusal](err); ok && refusal.Reason != auth.Unavailable && !user.Known() {
		err = ErrPassword
	}
	return Visitor{}, err
}

// foreign reports whether another origin caused the request. It covers reads too, because their duration reveals data.
func foreign(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site != "same-origin" && site != "none"
	}
	// Browsers send Sec-Fetch-Site only over HTTPS and to localhost.
	origin := r.Header.Get("Origin")
	return origin != "" && origin != "http://"+r.Host && origin != "https://"+r.Host
}

// hasToken also accepts the token as a basic password, which a browser can ask for.
func hasToken(r *http.Request, token string) bool {
	_, password, _ := r.BasicAuth()
	return token != "" && signature.NewKey(token).Is(cmp.Or(password, httpauth.Bearer(r)))
}
