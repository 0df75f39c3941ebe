package users

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/userwire"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// maxStaleMs is how long a Replica outlives its brokers: RocketMQ's default of userCacheExpiredSecond.
const maxStaleMs = 600_000

// A Replica copies the users of a broker, WheelMQ or RocketMQ. It is not safe for concurrent use.
type Replica struct {
	// Fetch sends a broker a request without fields, signed by a super user, and returns the reply's body.
	Fetch func(ctx context.Context, code int32) ([]byte, error)
	// Ask, if set, sends a broker a request with a body. Fetch may then be unsigned: the broker verifies the signatures of
	// the users whose passwords it withholds.
	Ask       func(ctx context.Context, code int32, body []byte) error
	WithACLs  bool
	Publish   func(*auth.Accounts)
	WireClock clock.Clock

	users, acls []byte // the bodies in force; users is nil if none are
	fetchedAt   int64
}

// Refresh publishes the broker's users if the table has changed. After failing for too long, Refresh withdraws the users.
func (r *Replica) Refresh(ctx context.Context) error {
	err := r.refresh(ctx)
	if now := r.WireClock.NowMillis(); err == nil {
		r.fetchedAt = now
	} else if r.users != nil && now-r.fetchedAt > maxStaleMs {
		r.users = nil
		r.Publish(nil)
	}
	return err
}

func (r *Replica) refresh(ctx context.Context) error {
	userBody, err := r.Fetch(ctx, remoting.AuthListUser)
	var aclBody []byte
	if err == nil && r.WithACLs {
		aclBody, err = r.Fetch(ctx, remoting.AuthListACL)
	}
	if err != nil && r.Ask != nil {
		return fmt.Errorf("fetch users from a broker (one that checks users needs innerClientAuthenticationCredentials): %w", err)
	}
	if err != nil {
		return fmt.Errorf("fetch users from a broker with innerClientAuthenticationCredentials: %w", err)
	}
	if r.users != nil && bytes.Equal(userBody, r.users) && bytes.Equal(aclBody, r.acls) {
		return nil
	}
	users, err := decodeLists(userBody, aclBody, r.Ask == nil)
	if err != nil {
		return err
	}
	accounts, err := r.compile(users)
	if err != nil {
		return err
	}
	r.users, r.acls = userBody, aclBody
	r.Publish(accounts)
	return nil
}

func (r *Replica) compile(users map[string]User) (*auth.Accounts, error) {
	accounts := &auth.Accounts{ByName: make(map[string]*auth.Account, len(users))}
	for name, u := range users {
		var err error
		if u.Password == "" {
			accounts.ByName[name], err = u.accountWith(signature.Delegate((&verifier{replica: r, name: name}).verify))
		} else {
			accounts.ByName[name], err = u.account()
		}
		if err != nil {
			return nil, err
		}
	}
	return accounts, nil
}

func decodeLists(userBody, aclBody []byte, needPasswords bool) (map[string]User, error) {
	var infos []userwire.User
	var acls []userwire.ACL
	if (len(userBody) > 0 && fastjson.Unmarshal(userBody, &infos) != nil) ||
		(len(aclBody) > 0 && fastjson.Unmarshal(aclBody, &acls) != nil) {
		return nil, errors.New("the broker's list of users or ACLs is malformed")
	}
	users := make(map[string]User, len(infos))
	for _, info := range infos {
		if needPasswords && info.Password == "" {
			return nil, errors.New("the broker withholds passwords: innerClientAuthenticationCredentials must name a super user")
		}
		u := User{Name: info.Username}
		if err := u.update(&info); err != nil {
			return nil, fmt.Errorf("user %q: %w", u.Name, err)
		}
		users[u.Name] = u
	}
	for _, acl := range acls {
		if u, ok := users[strings.TrimPrefix(acl.Subject, subjectPrefix)]; ok {
			var err error
			if u.Policies, err = parseACL(acl); err != nil {
				return nil, fmt.Errorf("ACL of user %q: %w", u.Name, err)
			}
			users[u.Name] = u
		}
	}
	return users, nil
}

// Replace makes the users equal to a master's, given its answers to LIST_USER and LIST_ACL. A master without users
// changes nothing: that would lock everybody out. Without withACLs the users keep their ACLs.
func (d *Directory) Replace(userBody, aclBody []byte, withACLs bool) error {
	master, err := decodeLists(userBody, aclBody, true)
	if err != nil || len(master) == 0 {
		return err
	}
	return d.change(func(users map[string]User) error {
		for name, u := range master {
			if !withACLs {
				u.Policies = users[name].Policies
				master[name] = u
			}
		}
		clear(users)
		maps.Copy(users, master)
		return nil
	})
}
