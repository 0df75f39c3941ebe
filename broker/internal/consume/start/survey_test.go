package start

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/clusterrig"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

const recentBytes = 4096

// A surveyLab has a Survey whose loop does not run. On the other broker group, G consumes every topic.
type surveyLab struct {
	*clusterrig.Group
	survey *Survey
}

func newSurveyLab(t *testing.T) *surveyLab {
	l := &surveyLab{Group: clusterrig.New(rig.New(t))}
	l.restart()
	l.Answer(remoting.ListTopicConsumers, map[string][]string{"first": {"G"}, "second": {"G", "TOOLS_CONSUMER"}})
	return l
}

func (l *surveyLab) restart() {
	l.survey = NewSurvey(SurveyOptions{
		Store: l.Store, Offsets: l.Offsets, Groups: l.Groups, Peers: l.Peers, RecentBytes: recentBytes, WireClock: l.Clock, Log: l.Log,
	})
	l.survey.started = true
}

func (l *surveyLab) step() (pauseMs int64) { return l.survey.step(l.Context()) }

func (l *surveyLab) firstMessage(topic string) {
	v := l.Put(topic, "x", "KEYS=k")
	l.survey.FirstArrived(store.Arrival{Topic: topic, Unit: store.Unit{CommitLogOffset: v.CommitLogOffset}})
}

// age makes the earlier messages old.
func (l *surveyLab) age() { l.Put("%RETRY%other", strings.Repeat("x", 2*recentBytes), "KEYS=k") }

func (l *surveyLab) start(group, topic string) int64 {
	return l.Offsets.QueryStart([]byte(group), []byte(topic), 0)
}

func TestSurvey_StartsTheConsumersOfOtherBrokerGroupsAtZero(t *testing.T) {
	l := newSurveyLab(t)
	l.firstMessage("second")
	l.step()
	assert.Equal(t, l.start("G", "second"), 0)
	assert.Equal(t, l.start("TOOLS_CONSUMER", "second"), offset.None, "a system group")
}

func TestSurvey_AsksAgainAfterAFailure(t *testing.T) {
	l := newSurveyLab(t)
	l.Answer(remoting.ListTopicConsumers, clusterrig.ErrDown)
	l.firstMessage("first")
	l.step()
	l.age()
	assert.Equal(t, l.step(), retryMs, "pause")

	l.Answer(remoting.ListTopicConsumers, map[string][]string{"first": {"G"}})
	assert.Equal(t, l.step(), relistMs, "pause")
	assert.Equal(t, l.start("G", "first"), 0, "although the queue is no longer recent")
}

func TestSurvey_AsksAboutRecentQueuesAfterARestart(t *testing.T) {
	l := newSurveyLab(t)
	l.firstMessage("first")
	l.restart()
	l.step()
	assert.Equal(t, l.start("G", "first"), 0)
}

// The old queues are dropped while the other group is not listed, which shifts the position of its last answer.
func TestSurvey_AsksAGroupThatReturnsAboutTheQueuesThatItMissed(t *testing.T) {
	l := newSurveyLab(t)
	l.step()
	l.firstMessage("first")
	l.step()

	listed := l.Route
	l.Route = remoting.TopicRouteData{}
	l.age()
	l.firstMessage("second")
	l.step()
	assert.Equal(t, l.start("G", "second"), offset.None, "while the group is not listed")

	l.Route = listed
	l.step()
	assert.Equal(t, l.start("G", "second"), 0)
}
