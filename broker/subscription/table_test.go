package subscription_test

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/internal/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

func newTable(t testing.TB, dir string, autoCreate bool) *subscription.Table {
	t.Helper()
	return rig.Made(subscription.New(subscription.Options{
		Clock: clock.NewVirtual(1_800_000_000_000), Log: testlog.Quiet(), Config: persist.At(dir), AutoCreate: autoCreate,
	}))
}

func TestFind_CreatesOnlyWhatMayBe(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		group      string
		autoCreate bool
		want       bool
	}{
		"new":                  {"g", true, true},
		"auto-creation is off": {"g", false, false},
		"system group":         {"TOOLS_CONSUMER", false, true},
		"illegal":              {"g g", true, false},
		"empty":                {"", true, false},
		"too long":             {strings.Repeat("g", 256), true, false},
	} {
		table := newTable(t, "", c.autoCreate)
		config := table.Find([]byte(c.group))
		if (config != nil) != c.want {
			t.Errorf("%s: found %+v", name, config)
			continue
		}
		if c.want && (config.RetryMaxTimes != 16 || config.RetryQueueNums != 1 || !config.ConsumeEnable) {
			t.Errorf("%s: not the real broker's defaults: %+v", name, config)
		}
	}
}

func TestFind_ConcurrentlyCreatesOne(t *testing.T) {
	t.Parallel()
	table := newTable(t, "", true)
	before := table.Wrapper().DataVersion.Counter
	found := make([]*subscription.Config, 8)
	var wg sync.WaitGroup
	for i := range found {
		wg.Add(1)
		go func() {
			defer wg.Done()
			found[i] = table.Find([]byte("g"))
		}()
	}
	wg.Wait()
	for _, config := range found {
		if config == nil || config != found[0] {
			t.Fatalf("found %p and %p", config, found[0])
		}
	}
	after := table.Wrapper().DataVersion.Counter
	assert.True(t, after == before+1, "the version moved by %d, want 1", after-before)
}

func TestTable_SurvivesARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	table := newTable(t, dir, true)
	config := remoting.DefaultSubscriptionGroupConfig("g")
	config.RetryMaxTimes, config.ConsumeEnable = 3, false
	require.NoError(t, table.Update(config))
	table.Find([]byte("gone"))
	if existed, err := table.Delete("gone"); !existed || err != nil {
		t.Fatal(existed, err)
	}
	again := newTable(t, dir, false)
	if got := again.Get("g"); got == nil || got.RetryMaxTimes != 3 || got.ConsumeEnable {
		t.Errorf("after a restart: %+v", got)
	}
	assert.True(t, again.Find([]byte("gone")) == nil, "a deleted group is back")
	existed := rig.Made(again.Delete("gone"))
	assert.False(t, existed, "deleting what does not exist")
}

func TestUpdate_RefusesIllegalNames(t *testing.T) {
	t.Parallel()
	table := newTable(t, "", true)
	var refusal *remoting.Error
	err := table.Update(remoting.DefaultSubscriptionGroupConfig("a.b"))
	require.True(t, errors.As(err, &refusal), "%v, want code 29", err)
	assert.Equal(t, refusal.Code, remoting.InvalidParameter, "want code 29")
}

// An update keeps unnamed attributes, and a list with an invalid entry changes nothing.
func TestUpdate_EditsAttributes(t *testing.T) {
	t.Parallel()
	table := newTable(t, t.TempDir(), false)
	update := func(name string, edits map[string]string) subscription.Config {
		config := remoting.DefaultSubscriptionGroupConfig(name)
		config.Attributes = edits
		return config
	}
	factor := func() string { return table.Get("g").Attributes["priority.factor"] }
	for _, edits := range []map[string]string{{"+priority.factor": "7"}, nil, {}} {
		require.NoError(t, table.Update(update("g", edits)), edits)
		assert.Equal(t, factor(), "7", edits)
	}
	err := table.UpdateAll([]subscription.Config{update("g", map[string]string{"+priority.factor": "8"}), update("h", map[string]string{"+nonsense": "1"})})
	if err == nil || factor() != "7" || table.Get("h") != nil {
		t.Errorf("a list with a wrong attribute: %v, priority.factor %q, %v", err, factor(), table.Get("h"))
	}
	require.NoError(t, table.Update(update("g", map[string]string{"-priority.factor": ""})), "removed")
	assert.Equal(t, factor(), "", "removed")
}

func TestAStoredWildcardKeepsItsMeaning(t *testing.T) {
	for stored, copied := range map[string]string{"no": "true", "": "", "False": "False"} {
		c := &subscription.Config{Attributes: map[string]string{"lite.sub.wildcard": stored}}
		assert.Equal(t, subscription.LiteOf(c).Wildcard, stored != "False", "%q means", stored)
		assert.Equal(t, subscription.AttributeEdits(c)["+lite.sub.wildcard"], copied, "%q is copied as", stored)
	}
}
