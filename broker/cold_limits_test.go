package broker_test

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func (l *lab) wantColdThresholds(table string) {
	l.t.Helper()
	l.same(string(l.call(remoting.GetColdDataFlowCtrInfo, &remoting.ExtWriter{}, nil).Body), fmt.Sprintf(
		`{"runtimeTable":{},"configTable":%s,"cgColdReadThreshold":3145728,"globalColdReadThreshold":104857600,"globalAcc":0}`, table))
}

func (l *lab) setReadMode(mode string) *remoting.Command {
	return l.ask(remoting.SetCommitLogReadMode, headers.Fields("READ_AHEAD_MODE", mode), nil)
}

func TestColdThresholds_SurviveAKillAndAFailover(t *testing.T) {
	p := newGroup(t)
	none := &remoting.ExtWriter{}
	p.master.wantColdThresholds(`{}`)
	p.master.call(remoting.UpdateColdDataFlowCtrConfig, none, []byte("A=100\nB = 200\n"))
	p.master.call(remoting.UpdateColdDataFlowCtrConfig, none, []byte("C=300\n"))
	p.master.call(remoting.RemoveColdDataFlowCtrConfig, none, []byte("A"))
	p.master.same(p.master.setReadMode("1").Remark, "set commitlog readahead mode success, mode: 1")
	p.master.kill()
	p.master.wantColdThresholds(`{"B":200,"C":300}`)
	p.sync()
	p.failover()
	p.master.wantColdThresholds(`{"B":200,"C":300}`)
	assert.False(t, p.master.broker.Config().DataReadAheadEnable, "the new master reads ahead")
}

func TestColdThresholds_RefuseBadInput(t *testing.T) {
	l := openedLab(t)
	for _, body := range []string{"A=1\nB=3M", "A=-1", "A;B=1", "A="} {
		require.Equal(l.t, l.ask(remoting.UpdateColdDataFlowCtrConfig, &remoting.ExtWriter{}, []byte(body)).Code, remoting.InvalidParameter)
	}
	require.Equal(l.t, l.setReadMode("2").Code, remoting.InvalidParameter)
	require.Equal(l.t, l.configure("coldReadGroupThresholds=A").Code, remoting.InvalidParameter)
	l.wantColdThresholds(`{}`)
	l.mustConfigure("coldReadGroupThresholds= A = 1, B:2;")
	l.wantColdThresholds(`{"A":1,"B":2}`)
}
