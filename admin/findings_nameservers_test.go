package admin

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// respondingWith returns a client of name servers that each have one response to all requests.
func respondingWith(t *testing.T, bodies ...any) *Client {
	opts := Options{Timeout: await.Request}
	for _, body := range bodies {
		opts.NameServers = append(opts.NameServers, rig.Listen(t, func(ex *remoting.Exchange) (err error) {
			ex.Reply.Body, err = json.Marshal(body)
			return err
		}))
	}
	c := New(opts)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })
	return c
}

func TestBestInformed_StillComparesAnEmptyNameServer(t *testing.T) {
	c := respondingWith(t, remoting.ClusterInfo{}, remoting.ClusterInfo{
		BrokerAddrTable: map[string]remoting.BrokerData{"a": {BrokerName: "a", BrokerAddrs: map[int64]string{masterID: "a:1"}}},
	})
	list := c.BestInformed(t.Context()).nameServerDifferences(t.Context(), new(Topology))
	require.Len(t, list, 1)
	assert.Contains(t, list[0].Evidence, "a is not registered with the name server "+c.opts.NameServers[0])
}

func TestNameServerFindings_OmitTheDuplicatesOfOtherClusters(t *testing.T) {
	c := respondingWith(t, []finding.Finding{
		finding.NoMaster.Found("duplicate", "").Quoting("a:1 (East), b:1 (West)"), finding.NoRoute.Found("missing", "").Quoting("orders"),
	})
	for cluster, want := range map[string]int{"": 2, "East": 2, "West": 2, "We": 1} {
		assert.Len(t, c.Within(cluster, c.opts.NameServers).nameServerFindings(t.Context(), new(Topology)), want, "in %q", cluster)
	}
}

func TestLimitNameServerWait_LeavesTimeForTheSurvey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for total, want := range map[time.Duration]time.Duration{600 * time.Millisecond: 200 * time.Millisecond, time.Hour: nameServerPatience} {
			survey, cancelSurvey := context.WithTimeout(t.Context(), total)
			began := time.Now()
			ctx, cancel := limitNameServerWait(survey)
			<-ctx.Done()
			assert.Equal(t, time.Since(began), want)
			cancel()
			cancelSurvey()
		}
	})
}
