package web

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestOverview_LinksToRunbooksInTheVisitorsLanguage(t *testing.T) {
	data := &overview{Findings: new(request).panelOf([]finding.Finding{finding.DiskFull.Found("full", "")})}
	for language, want := range map[string]string{
		locale.English: `/docs/runbooks/disk-full.md"`,
		locale.Chinese: `/docs/runbooks/disk-full.zh-CN.md"`,
	} {
		t.Run(language, func(t *testing.T) {
			x := renderers.New().(*renderer)
			x.request = &request{Locale: locale.Locale{Language: language, Zone: time.UTC}}
			var page strings.Builder
			require.NoError(t, x.templates.ExecuteTemplate(&page, "overview.html", data))
			assert.Contains(t, page.String(), want)
		})
	}
}

func TestFindings_AreGroupedByCause(t *testing.T) {
	var list []finding.Finding
	for _, kind := range []finding.Kind{finding.Parked, finding.NoConsumer, finding.DeadLetters, finding.Paused, finding.Job} {
		list = append(list, slices.Repeat([]finding.Finding{kind.Found("evidence", "")}, 100)...)
	}
	panel := new(request).panelOf(list)
	require.Equal(t, len(panel.Open), openGroups)
	assert.Equal(t, panel.Open[1].First.Kind, finding.NoConsumer)
	assert.Equal(t, panel.Open[1].SimilarCount, 99)
	assert.Len(t, panel.Open[1].Similar, listedFindings)
	assert.Equal(t, panel.FoldedCount, 200)
}

func TestFindings_AppearOnThePageThatTheyLinkTo(t *testing.T) {
	for screen, f := range map[string]finding.Finding{
		"group":        finding.NoConsumer.Found("", "").About("G", "T"),
		"dead":         finding.DeadLetters.Found("", "").About("G", ""),
		"topic":        finding.Closed.Found("", "").About("", "T"),
		"transactions": finding.Discarded.Found("", "").About("", "T"),
		"replicas":     finding.NoMaster.Found("", ""),
	} {
		t.Run(screen, func(t *testing.T) {
			assert.Equal(t, screenOf(f), screen)
			assert.True(t, belongsOn(f, screen, f.Group, f.Topic))
			assert.False(t, belongsOn(f, "group", "other", ""))
			assert.False(t, belongsOn(f, "topic", "", "other"))
		})
	}
}

func TestSurveyCache(t *testing.T) {
	found := []finding.Finding{finding.Parked.Found("parked", "")}
	t.Run("is fresh for a while or until a change", func(t *testing.T) {
		var c surveyCache
		c.record(c.begin(), found, false, 0)
		assert.True(t, c.isFresh(surveyFreshMs-1))
		assert.False(t, c.isFresh(surveyFreshMs))
		c.expire()
		assert.False(t, c.isFresh(1))
	})
	t.Run("a survey from before a change is not shared", func(t *testing.T) {
		var c surveyCache
		before := c.begin()
		c.expire()
		c.record(before, found, false, 0)
		assert.False(t, c.isFresh(1))
		assert.Len(t, c.recent(1), 1)
	})
	t.Run("a slow survey does not replace a newer one", func(t *testing.T) {
		var c surveyCache
		slow := c.begin()
		c.record(c.begin(), nil, false, 0)
		c.record(slow, found, false, 1)
		assert.Len(t, c.recent(1), 0)
	})
	t.Run("a timeout is shared and shown on every page", func(t *testing.T) {
		var c surveyCache
		c.record(c.begin(), found, false, 0)
		c.record(c.begin(), []finding.Finding{finding.ServerDown.Found("interrupted", "")}, true, surveyReuseMs-1)
		assert.True(t, c.isFresh(surveyReuseMs))
		assert.Len(t, c.recent(surveyReuseMs-1), 2)
		left := c.recent(surveyReuseMs)
		require.Len(t, left, 1)
		assert.True(t, left[0].Kind == finding.Unchecked && belongsOn(left[0], "group", "G", ""))
	})
}
