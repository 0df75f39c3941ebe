package operations

import (
	"context"

	"github.com/wheelmq/wheelmq/admin"
)

// Users reads the users of the members. The view names the groups that this, or a later change of users, leaves out.
func (v *View) Users(ctx context.Context) (*admin.Users, error) {
	return v.Admin().Users(ctx, "", v.leaveOut)
}
