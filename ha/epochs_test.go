package ha

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// rocketMQEpochs was written by RocketMQ 5.5.0.
const rocketMQEpochs = "2\n334643754\n1-0\n2-467873\n"

func TestEpochFile(t *testing.T) {
	t.Parallel()
	for text, valid := range map[string]bool{
		rocketMQEpochs: true, "\ufeff2\r\n334643754\r\n1-0\r\n2-467873": true, "2\n0\n1-0\n2-467873\n\n": true,
		"2\n334643754\n1-0\n2-467874\n": false, "2\n0\n1-0\n": false, "2\n0\n2-0\n1-5\n": false, "1\n0\n1--5\n": false, "1": false,
	} {
		list, err := parseEpochs(text)
		if valid != (err == nil) || valid && string(formatEpochs(list)) != rocketMQEpochs {
			t.Errorf("%q: %v, %v", text, list, err)
		}
	}
}

func TestEpochs_KeepEmptyOnesUntilTheirFilesExpire(t *testing.T) {
	t.Parallel()
	var a arbiter
	n := newNode(t, 1)
	for _, records := range []int{0, 40, 0} {
		n.lead(a.elect(1, Settings{})).fill(records).reopen()
	}
	end := n.store.LogEnd()
	assert.EqualSlices(t, n.epochs.List(), []Epoch{{Epoch: 1}, {Epoch: 2, EndOffset: end}, {Epoch: 3, StartOffset: end, EndOffset: end}})
	assert.Error(t, n.epochs.begin(2), "an old epoch began again")
	n.expire()
	require.NoError(t, n.epochs.begin(4))
	assert.Equal(t, n.epochs.List()[0].Epoch, 2, "after retention: %v", n.epochs.List())
}
