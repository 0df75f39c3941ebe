package offset_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestRef_FollowsADeletion(t *testing.T) {
	t.Parallel()
	table := open(t, t.TempDir(), clock.NewVirtual(0))
	var ref offset.Ref
	ref.Bind(table, b("g"), b("T"), 1)
	ref.Commit(5)
	table.DeleteGroup("g")
	assert.Equal(t, ref.Query(), offset.None, "after the deletion")
	assert.Equal(t, table.Rows(), 0, "rows after a query")
	ref.Commit(2)
	assert.Equal(t, table.Query(b("g"), b("T"), 1), 2, "after the next commit")
}
