package operations

import (
	"cmp"
	"net/url"
	"testing"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

var (
	groupA, groupB = &Member{Name: "a"}, &Member{Name: "b"}
	twoGroups      = &View{Names: []string{"a", "b"}, cluster: &Cluster{}, members: []*Member{groupA, groupB}}
)

func TestMergeParts_EndsWhereAGroupMayHaveAnEarlierRow(t *testing.T) {
	parts := []Answer[Page[int]]{
		{groupA, Page[int]{Rows: []int{2}, Starts: []string{"2"}, Next: "3", Count: 1}},
		{groupB, Page[int]{Rows: []int{1, 2}, Starts: []string{"1", "2"}, Count: 2}},
	}
	got := mergeParts(twoGroups, url.Values{}, parts, 9, func(a, b *int) int { return cmp.Compare(*a, *b) }, nil)
	assert.DeepEqual(t, got, Page[int]{Rows: []int{1, 2}, Count: 3, Next: twoGroups.writeCursors(url.Values{"a": {"3"}, "b": {"2"}})})
}

func TestPendingCursors_OrderOneMillisecondByGroup(t *testing.T) {
	cursors, _ := twoGroups.pendingCursors("5.1.1@a")
	assert.Equal(t, cursors[groupB], control.CursorBefore(5))
	cursors, _ = twoGroups.pendingCursors("5.1.1@b")
	assert.Equal(t, cursors[groupA], control.CursorBefore(6))
}

func TestJoinJob_SumsTheParts(t *testing.T) {
	a := control.Job{State: bulk.Failed, Error: "full", StartedMs: 2, EndedMs: 9, Total: 4, Skipped: 2, Moved: 1, CanUndo: true, UndoneBy: 7}
	b := control.Job{State: bulk.Stopped, Error: "late", StartedMs: 1, EndedMs: 8, Total: 40, Skipped: 20, Moved: 10}
	want := control.Job{
		State: bulk.Failed, Error: "a: full", StartedMs: 1, EndedMs: 9, Total: 44, Skipped: 22, Moved: 11, CanUndo: true, UndoneBy: 7,
		Brokers: twoGroups.Names,
	}
	assert.DeepEqual(t, twoGroups.joinJob([]Answer[control.Job]{{groupA, a}, {groupB, b}}), want)
	b.State, want.State = bulk.Running, bulk.Running
	want.EndedMs, want.CanUndo = 0, false
	assert.DeepEqual(t, twoGroups.joinJob([]Answer[control.Job]{{groupA, a}, {groupB, b}}), want)
}
