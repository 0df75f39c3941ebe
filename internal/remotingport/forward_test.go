package remotingport

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCallAll_AnswersWithASuccessOrTheFirstFailure(t *testing.T) {
	fails := func() (*remoting.Command, error) { return nil, errBusy }
	refuses := func() (*remoting.Command, error) { return &remoting.Command{Code: remoting.NoPermission}, nil }
	succeeds := func() (*remoting.Command, error) { return new(remoting.Command), nil }
	response, err := callAll([]call{fails, refuses, succeeds})
	require.NoError(t, err)
	assert.Equal(t, response.Code, remoting.Success)
	_, err = callAll([]call{fails, refuses})
	assert.ErrorIs(t, err, errBusy)
}

func TestChoose_PrefersTheOwnClusterAndItsMasters(t *testing.T) {
	p := Port{opts: Options{Cluster: "own", Log: testlog.Quiet()}}
	p.brokers.replace([]remoting.BrokerData{
		{BrokerName: "a", Cluster: "other", BrokerAddrs: map[int64]string{0: "a0"}},
		{BrokerName: "b", Cluster: "own", BrokerAddrs: map[int64]string{0: "b0", 1: "b1"}},
		{BrokerName: "c", Cluster: "own", BrokerAddrs: map[int64]string{1: "c1", 2: "c2"}},
	})
	p.brokers.replace(nil) // from a name server that has just started
	for code, want := range map[int32]string{
		remoting.HeartBeat:        "[{b own b0} {c own c1}]",
		remoting.UnregisterClient: "[{b own b0} {c own c1}]",
		remoting.QueryAssignment:  "[{b own b0}]",
		remoting.UnlockBatchMQ:    "[{a other a0}]",
		remoting.BatchAckMessage:  "[{a other a0}]",
		remoting.SendMessage:      "[]",
	} {
		chosen, _ := p.choose(&remoting.Command{Code: code, Body: []byte(`{"brokerName":"a"}`)})
		assert.Equal(t, fmt.Sprint(chosen), want, remoting.RequestCodeName(code))
	}
}
