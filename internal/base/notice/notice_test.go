package notice

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func TestBoard_KeepsTheFirstNoticeAndTheLatestSubjects(t *testing.T) {
	b, table := &Board{Log: testlog.Quiet()}, make(map[string]string)
	b.Post(Namespace, "withdrawn")
	b.Withdraw(Namespace)
	b.Post(Namespace, "first")
	b.Post(Namespace, "second")
	for _, subject := range strings.Split("abcdefghijklmnopqrstuk", "") {
		b.PostAbout(EmptyTimerKey, subject, subject)
	}
	b.WithdrawAbout(EmptyTimerKey, "b")
	b.AddTo(table)
	assert.Equal(t, len(table), 1+19)
	assert.Contains(t, table["wheelmqNoticeNamespace"], `"first"`)
	assert.Contains(t, table["wheelmqNoticeEmptyTimerKey"], `"k"`)
	assert.Contains(t, table["wheelmqNoticeEmptyTimerKey1"], `"c"`)
}
