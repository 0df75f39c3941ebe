package slavesync

import (
	"bytes"
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/change"
	"github.com/wheelmq/wheelmq/remoting"
)

// userCopy is the replica's state of users and ACLs. They are no part, because only a super user may read passwords.
type userCopy struct {
	users, acls []byte // the applied answers
	next        int    // round of the next request
	err         error
	outrun      bool // the log has overtaken the last answer, which was therefore not applied
	applied     bool // an answer of this master
}

// copyUsers asks a master whose log had reached logEnd. It also brings what no record does: the users from the
// master's configuration, and all users of a master that logs no changes.
func (s *session) copyUsers(ctx context.Context, logEnd int64) {
	if s.opts.Users == nil || s.users.next > s.round {
		return
	}
	u := &s.users
	u.outrun = false
	u.err = s.refreshUsers(ctx, logEnd)
	if u.err != nil {
		u.err = fmt.Errorf("cannot copy users and ACLs from the master %s: %w", s.addr, u.err)
	}
	if u.missing() {
		return // the next round asks again
	}
	u.next = s.round + min(slowRounds+(len(u.users)+len(u.acls))/bytesPerRound, maxRestRounds)
}

// missing reports whether the first copy is still to come. A copy of the store does not bring the users.
func (u *userCopy) missing() bool { return u.outrun && !u.applied }

func (s *session) refreshUsers(ctx context.Context, logEnd int64) error {
	u, conn := &s.users, s.conn
	directory := s.opts.Users()
	if directory == nil {
		return nil
	}
	list, err := conn.Call(ctx, remoting.AuthListUser, nil, nil)
	if unsupported(err) {
		return nil // before 5.3, accounts are a file that each broker has by itself
	}
	if err != nil {
		return err
	}
	acls, err := conn.Call(ctx, remoting.AuthListACL, nil, nil)
	withACLs := err == nil
	if refusal(err) == remoting.SystemError {
		acls = &remoting.Command{} // RocketMQ without authorization
	} else if err != nil {
		return err
	}
	if bytes.Equal(list.Body, u.users) && bytes.Equal(acls.Body, u.acls) {
		return nil
	}
	current, err := s.opts.replace(logEnd, []string{change.User}, func() error {
		return directory.Replace(list.Body, acls.Body, withACLs)
	})
	if err != nil || !current {
		u.outrun = err == nil
		return err
	}
	u.applied = true
	u.users, u.acls = list.Body, acls.Body
	return nil
}
