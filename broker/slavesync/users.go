package slavesync

import (
	"bytes"
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/auth/users"
	"github.com/wheelmq/wheelmq/remoting"
)

// userCopy is the replica's state of users and ACLs. They are no part, because only a super user may read passwords.
type userCopy struct {
	users, acls []byte // the applied answers
	next        int    // round of the next request
	err         error
}

func (s *session) copyUsers(ctx context.Context) {
	if s.opts.Users == nil || s.users.next > s.round {
		return
	}
	u := &s.users
	u.err = u.refresh(ctx, s.conn, s.opts.Users())
	if u.err != nil {
		u.err = fmt.Errorf("cannot copy users and ACLs from the master %s: %w", s.addr, u.err)
	}
	u.next = s.round + min(slowRounds+(len(u.users)+len(u.acls))/bytesPerRound, maxRestRounds)
}

func (u *userCopy) refresh(ctx context.Context, conn Conn, directory *users.Directory) error {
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
	if err := directory.Replace(list.Body, acls.Body, withACLs); err != nil {
		return err
	}
	u.users, u.acls = list.Body, acls.Body
	return nil
}
