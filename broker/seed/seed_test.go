package seed

import (
	"encoding/json"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestChoose_CopiesOnlyWhatTheLogCannotGive_AndNeverOverAnUnrelatedStore(t *testing.T) {
	t.Parallel()
	empty, filled := rig.New(t), rig.New(t)
	filled.Put("T", "m", "")
	end, epoch := filled.Store.LogEnd(), filled.Store.Epoch()
	const nothing, timers, all = "nothing", "the timers", "all"
	for name, c := range map[string]struct {
		replica *rig.Rig
		master  offer
		rewound bool
		want    string
	}{
		"an empty replica of a whole log":        {empty, offer{}, false, nothing},
		"an empty replica after retention":       {empty, offer{LogMin: 1}, false, all},
		"an empty replica of an import":          {empty, offer{Imported: true}, false, all},
		"a running replica of an import":         {filled, offer{Epoch: epoch, Imported: true}, false, nothing},
		"the master's log begins at its end":     {filled, offer{Epoch: epoch, LogMin: end}, false, nothing},
		"the master's log begins after its end":  {filled, offer{Epoch: epoch, LogMin: end + 1}, false, all},
		"the same with another store":            {filled, offer{Epoch: epoch + 1, LogMin: end + 1}, false, nothing},
		"timers ahead of a truncation":           {filled, offer{Epoch: epoch, HasRecord: true}, true, timers},
		"the same before a further truncation":   {filled, offer{Epoch: epoch}, true, nothing},
		"the same without the log that they pin": {filled, offer{Epoch: epoch, HasRecord: true, TimersFrom: -1}, true, all},
	} {
		r := &Replica{Store: c.replica.Store}
		var last inquiry
		if c.rewound {
			last = r.lastRecord()
		}
		got := nothing
		if o, why := r.choose(c.master, last); why != "" && o.TimersOnly {
			got = timers
		} else if why != "" {
			got = all
		}
		assert.Equal(t, got, c.want, name)
	}
}

type pinned struct {
	Timers
	from int64
}

func (p pinned) Pinned() (int64, bool) { return p.from, true }

func TestOffer_VouchesOnlyForAnEqualRecordOfItsOwnGroup(t *testing.T) {
	t.Parallel()
	r, diverged := rig.New(t), rig.New(t)
	r.Put("T", "m", "")
	diverged.Put("T", "n", "")
	m := &Master{BrokerName: "a", Store: r.Store, Timers: pinned{from: 1 << 40}}
	ask := func(replica *rig.Rig, brokerName string) (o offer, err error) {
		asked := (&Replica{Store: replica.Store}).lastRecord()
		asked.BrokerName = brokerName
		ex := rig.Exchange(remoting.Command{Body: require.Value(json.Marshal(asked))(t)})
		if err := m.offer(ex); err != nil {
			return o, err
		}
		return o, json.Unmarshal(ex.Reply.Body, &o)
	}
	o := require.Value(ask(r, "a"))(t)
	assert.True(t, o.HasRecord)
	assert.Equal(t, o.TimersFrom, r.Store.Published(), "the timers have not seen the later records")
	assert.False(t, require.Value(ask(diverged, "a"))(t).HasRecord)
	assert.ErrorContains(t, rig.Err(ask(r, "b")), `this is a broker of "a"`)
}
