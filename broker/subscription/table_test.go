package subscription_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

func newTable(t testing.TB, dir string, autoCreate bool) *subscription.Table {
	t.Helper()
	return require.Value(subscription.New(subscription.Options{
		Clock: clock.NewVirtual(1_800_000_000_000), Log: testlog.Quiet(), Config: persist.At(dir), AutoCreate: autoCreate,
	}))(t)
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
		require.Equal(t, config != nil, c.want, name)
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
		wg.Go(func() { found[i] = table.Find([]byte("g")) })
	}
	wg.Wait()
	for _, config := range found {
		require.NotEqual(t, config, nil)
		require.Equal(t, config, found[0])
	}
	assert.Equal(t, table.Wrapper().DataVersion.Counter, before+1)
}

func TestTable_SurvivesARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	table := newTable(t, dir, true)
	config := remoting.DefaultSubscriptionGroupConfig("g")
	config.RetryMaxTimes, config.ConsumeEnable = 3, false
	require.NoError(t, table.Update(config))
	table.Find([]byte("gone"))
	require.True(t, require.Value(table.Delete("gone"))(t))
	again := newTable(t, dir, false)
	assert.Equal(t, again.Get("g").RetryMaxTimes, 3)
	assert.False(t, again.Get("g").ConsumeEnable)
	assert.True(t, again.Find([]byte("gone")) == nil, "a deleted group is back")
	assert.False(t, require.Value(again.Delete("gone"))(t), "deleting what does not exist")
}

func TestUpdate_RefusesIllegalNames(t *testing.T) {
	t.Parallel()
	assert.ErrorContains(t, newTable(t, "", true).Update(remoting.DefaultSubscriptionGroupConfig("a.b")), "code 29:")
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
