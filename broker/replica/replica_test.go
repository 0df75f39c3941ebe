package replica

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store/region"
)

// Of two masters at most one gives way, and after a promotion exactly one.
func TestSupersedes_KeepsOneMaster(t *testing.T) {
	for i := range int64(18) {
		a := Status{Role: Master, Address: "a", Epoch: i % 3, LogID: "x"}
		b := Status{Role: Master, Address: "b", Epoch: i / 3 % 3, LogID: []string{"x", "y"}[i/9]}
		aWins, bWins := supersedes(&a, &b), supersedes(&b, &a)
		decided := a.Epoch != b.Epoch || a.Epoch > 0 && a.LogID == b.LogID
		if aWins && bWins || decided != (aWins || bWins) || aWins && a.Epoch < b.Epoch {
			t.Errorf("%+v wins: %v; %+v wins: %v", a, aWins, b, bWins)
		}
	}
	assert.False(t, supersedes(&Status{Role: Slave, Epoch: 9, LogID: "y"}, &Status{Role: Master, LogID: "x"}), "a slave with another group's store")
}

// lateRoutes is a built-in name server that lists a master until an instant.
type lateRoutes struct {
	Host
	until time.Time
}

func (r lateRoutes) NameServers() ([]string, map[int64]string) {
	if time.Now().Before(r.until) {
		return nil, map[int64]string{0: "old", 2: "new"}
	}
	return nil, map[int64]string{0: "new"}
}

func TestAwaitReplacedInRoutes_EndsWithTheRouteOrItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for listed, waits := range map[time.Duration]time.Duration{0: 0, 3 * linkPoll: 3 * linkPoll, time.Hour: routesTimeout} {
			start := time.Now()
			m := &Member{opts: Options{Address: "old", Host: lateRoutes{until: start.Add(listed)}}}
			m.awaitReplacedInRoutes(t.Context())
			assert.Equal(t, time.Since(start), waits, "listed for", listed)
		}
	})
}

func treeWith(t *testing.T, name, text string) region.FS {
	tree := region.NewMemory()
	require.NoError(t, tree.WriteFile(name, []byte(text)))
	return tree
}

func TestLoadRole(t *testing.T) {
	const promoted, slave = `{"brokerId":0,"configuredId":1,"epoch":3}`, `{"brokerId":1,"configuredId":1,"epoch":3}`
	for _, c := range []struct {
		file           string
		configured, id int64
		edited         bool
	}{
		{promoted, 1, 0, false}, {promoted, 0, 0, false}, {promoted, 2, 2, false},
		{slave, 1, 1, false}, {slave, 0, 0, true},
	} {
		got, err := loadRole(treeWith(t, roleFile, c.file), c.configured)
		assert.True(t, err == nil && got.BrokerID == c.id && got.Epoch == 3 && got.edited == c.edited, "%+v: got %+v, %v", c, got, err)
	}
	for _, damaged := range []string{"", slave[:20], `{"brokerId":-1}`} {
		assert.ErrorContains(t, rig.Err(loadRole(treeWith(t, roleFile, damaged), 0)), roleFile, "%q: error", damaged)
	}
}

func TestLoad_AnEditPromotesAStandbyThatHasRejoined(t *testing.T) {
	m := &Member{opts: Options{FS: treeWith(t, roleFile, `{"brokerId":1,"standby":true,"leftControllers":true}`), Config: &config.Config{}}}
	m.now.Store(&view{replaced: make(chan struct{})})
	for _, m.opts.Config.EnableControllerMode = range []bool{true, false} {
		require.NoError(t, m.load())
	}
	assert.True(t, m.saved.edited && m.saved.BrokerID == 0, "%+v", m.saved)
}

func TestLead_AnUnreadableIdentityStopsAPromotionByEdit(t *testing.T) {
	m := &Member{opts: Options{FS: region.OS{Root: t.TempDir()}, Config: &config.Config{}}, saved: savedRole{Standby: true, edited: true}}
	m.now.Store(&view{replaced: make(chan struct{})})
	require.NoError(t, m.opts.FS.WriteFile(identityFile+"/file", nil))
	assert.ErrorIs(t, newManual(m).lead(t.Context(), &Status{Role: Master}, nil), syscall.EISDIR)
}

func TestIdentity_Read(t *testing.T) {
	for text, want := range map[string]int64{
		"C#b#2": 2, "\ufeffC#b#2\r\n": 2, "C#b#3#127.0.0.1:1;5": 3, "C#other#2": 0, "C#b#0": 0, "2": 0, "": 0,
	} {
		i := identity{treeWith(t, identityFile, text), remoting.BrokerGroup{ClusterName: "C", BrokerName: "b"}}
		id, _, err := i.read(identityFile)
		assert.True(t, id == want && (err != nil) == (want == 0), "%q: got %d, %v; want %d", text, id, err, want)
	}
}

func TestSilenceLimits_MissesSlave(t *testing.T) {
	limits := silenceLimits{timeout: 3 * time.Second, heartbeat: 5 * time.Second}
	heard := ha.Replica{InSync: true, Native: true, SilentMs: 3000}
	for slave, want := range map[ha.Replica]bool{
		heard: false,
		{InSync: true, Native: true, SilentMs: 3001}: true,
		{Native: true, SilentMs: 60_000}:             false,
		{InSync: true, SilentMs: 8000}:               false,
		{InSync: true, SilentMs: 8001}:               true,
	} {
		assert.Equal(t, limits.missesSlave([]ha.Replica{heard, slave}), want, slave)
	}
}

func TestFreeID(t *testing.T) {
	at := func(addr string, id int64) peer { return peer{addr: addr, Status: Status{Address: addr, BrokerID: id}} }
	for name, c := range map[string]struct {
		remembered map[string]int64
		group      []peer
		successor  string
		want       int64
	}{
		"the successor's":                  {nil, []peer{at("a", 1), at("c", 2)}, "c", 2},
		"a lower one than the successor's": {nil, []peer{at("c", 2)}, "c", 1},
		"not that of a silent slave":       {map[string]int64{"a": 1}, []peer{at("c", 3)}, "c", 2},
		"not that of a silent old master":  {map[string]int64{"a": 0}, []peer{at("c", 2)}, "c", 2},
		"the old master responds":          {map[string]int64{"a": 0}, []peer{at("a", 2), at("c", 3)}, "c", 1},
		"without a successor":              {map[string]int64{"a": 0}, []peer{at("c", 1)}, "", 2},
		"not that of a silent successor":   {map[string]int64{"b": 1, "c": 2}, []peer{at("c", 0)}, "", 3},
		"that of the only successor":       {map[string]int64{"b": 1}, []peer{at("b", 0)}, "", 1},
	} {
		saved := savedRole{Peers: c.remembered}
		assert.Equal(t, saved.freeID(c.group, c.successor), c.want, name)
	}
}
