package auth

import (
	"strconv"
	"strings"
	"testing"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestRemarksParseBack(t *testing.T) {
	topic := Resource{Type: Topic, Pattern: Literal, Name: "T"}
	for _, r := range []Refusal{
		{Reason: Unsigned}, {Reason: UnknownUser}, {Reason: DisabledUser}, {Reason: WrongSignature},
		{Reason: NoPermission, Resource: topic}, {Reason: DeniedByPolicy, Resource: topic},
		{PlainACL: true, Reason: Unsigned}, {PlainACL: true, Reason: UnknownUser}, {PlainACL: true, Reason: WrongSignature},
		{PlainACL: true, Reason: NotAdmin}, {PlainACL: true, Reason: NoPermission, Resource: topic},
	} {
		if got := ParseRefusal(r.Error()); got == nil || got.Reason != r.Reason || got.Resource != r.Resource || got.PlainACL != r.PlainACL {
			t.Errorf("%s: got %#v", r.Error(), got)
		}
	}
}

func TestAdviceBuildsNoCommandFromOddNames(t *testing.T) {
	for _, name := range []string{"*", "T,Cluster:*", "T'; echo '", "T\n", "$(T)"} {
		r := Refusal{Reason: NoPermission, User: "u", Actions: Pub, Resource: Resource{Type: Topic, Pattern: Literal, Name: name}}
		assert.False(t, strings.Contains(r.Advice(), "acl grant"), "%q: %s", name, r.Advice())
	}
}

func TestRefusalLogIsBounded(t *testing.T) {
	log, lines := logtest.NewNullLogger()
	l := newRefusalLog(log, clock.NewVirtual(1))
	for i := range 4 * maxLogged {
		_ = l.record(&Refusal{Reason: UnknownUser, User: strconv.Itoa(i / 2)})
	}
	_ = l.record(&Refusal{Reason: WrongSignature})
	if got := len(lines.AllEntries()); got != maxLogged+2 || lines.AllEntries()[1].Data["user"] != "1" {
		t.Errorf("%d lines, want %d distinct refusals, the notice and the other reason", got, maxLogged)
	}
}
