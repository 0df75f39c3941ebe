package placement

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/clusterrig"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCancelAtOthers_PassesOverGroupsThatTakeNoPart(t *testing.T) {
	g, s := open(t)
	unknownUser := errors.New("check signature failed.")
	for _, c := range []struct {
		ofB  any
		want string
	}{
		{clusterrig.ErrDown, "code 14"},
		{framed(reply(remoting.SystemBusy)), "code 2"},
		{remoting.Errorf(remoting.RequestCodeNotSupported, "RocketMQ"), rig.OK},
		{unknownUser, rig.OK},
		{framed(reply(remoting.MessageIllegal)), rig.OK},
		{framed(&remoting.Command{Code: timer.NotEnabled.Code, Remark: timer.NotEnabled.Remark}), rig.OK},
	} {
		g.Answer(remoting.ForwardRequest, c.ofB)
		g.Says(s.cancelAtOthers(t.Context(), send(g, "T", ""), "T"), c.want)
	}
	g.Must(g.Members.Update(t.Context(), "T", []string{"b"}, nil))
	g.Answer(remoting.ForwardRequest, unknownUser)
	g.Says(s.cancelAtOthers(t.Context(), send(g, "T", ""), "T"), "must name a super user")
}

func TestPlaceCancel_StoresAOnewayCancelThatCannotBePassedOn(t *testing.T) {
	g, s := open(t)
	g.Must(g.Tasks.Close())
	assert.Error(t, s.placeCancel(rig.Exchange(remoting.Command{}), "T", nil))
	store := func(*remoting.Exchange) error { return rig.ErrFailed }
	assert.ErrorIs(t, s.placeCancel(rig.Exchange(remoting.Command{Flag: remoting.FlagOneway}), "T", store), rig.ErrFailed)
}
