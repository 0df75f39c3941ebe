package main

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestLeftOut_ARepeatedCreationCompletesTheGroupThatMissedIt(t *testing.T) {
	l, a := newLabOfOne(t)
	l.settings = []string{"--store", t.TempDir()} // of broker-b, which starts twice
	b := l.join("broker-b")
	l.topic("orders")
	l.expect(0, "", "send orders x --count 8")
	b.stop(t)
	l.await("cluster", "no broker of broker-b is registered")

	const (
		newTopic = "POST /console/new-topic?topic=refunds&queues=2&perm=rw&type=FIFO"
		newGroup = "POST /console/new-group?topic=orders&target=end&retries=3&group="
		command  = "groups create typed --topic orders --start latest"
	)
	for _, request := range []string{newTopic, newGroup + "repeated", newGroup + "saved", "POST /console/new-group?group=plain"} {
		l.visit(a, request, http.StatusOK, "Repeat it when that is back")
	}
	l.expect(exitDown, "did not cover broker-b", command)
	l.visit(a, newGroup+"repeated", http.StatusConflict, "exists already", "broker-b is left out")
	l.expect(0, "", "send orders x --count 2") // which a repetition must not skip

	l.join("broker-b")
	l.await("topics orders", "broker-b")
	for _, other := range []string{"queues=3&type=FIFO", "queues=2", "queues=2&type=DELAY", "queues=2&type=FIFO&perm=r"} {
		l.visit(a, "POST /console/new-topic?topic=refunds&"+other, http.StatusConflict, "with other settings")
	}
	l.visit(a, newTopic, http.StatusOK, "The topic was created.")
	l.await("topics", "refunds user 4 rw FIFO")
	l.visit(a, newTopic, http.StatusConflict, "exists already")

	l.visit(a, "POST /console/new-group?group=plain", http.StatusOK, "The consumer group was created.")
	l.visit(a, "POST /console/new-group?group=plain&topic=orders&target=end", http.StatusConflict, "exists already")
	l.visit(a, "POST /console/new-group?group=repeated&topic=orders&target=end", http.StatusConflict, "with other settings")
	l.visit(a, "GET /console/group-settings?group=saved", http.StatusOK, "on broker-b, without a starting point")
	l.visit(a, "POST /console/group-settings?group=saved", http.StatusOK)
	for _, group := range []string{"repeated", "saved"} {
		l.visit(a, newGroup+group, http.StatusOK, "The consumer group was created.", "on broker-a, and keeps its offsets")
		l.visit(a, newGroup+group, http.StatusConflict, "exists already, and keeps its offsets")
	}
	l.expect(0, "on broker-a, and keeps its offsets", command)
	l.expect(0, "", "send orders x --count 2")
	for _, group := range []string{"repeated", "saved", "typed"} {
		l.expect(0, "lag: 4", "groups "+group)
		l.expect(0, "skips: 1", "offsets reset "+group+" orders --to latest --dry-run --broker broker-b")
	}
}

func TestConsole_SpeaksChineseOfRefusalsAndOutages(t *testing.T) {
	l, a, b := newLabOfTwo(t)
	l.topic("orders")
	alert, english := regexp.MustCompile(`role="alert">[^<]*`), regexp.MustCompile(`[a-z]+ [a-z]+ [a-z]+`)
	inChinese := func(request string, status int) {
		t.Helper()
		alerts := alert.FindAllString(l.visit(a, request+"&lang=zh", status), -1)
		text := strings.ReplaceAll(html.UnescapeString(strings.Join(alerts, "\n")), "wheelmq cluster forget", "")
		assert.NotEqual(t, len(alerts), 0, "%s: %q", request, text)
		assert.False(t, english.MatchString(text), "%s says %q", request, text)
	}
	inChinese("POST /console/new-topic?topic=large&queues=100000", http.StatusConflict)
	inChinese("GET /console/download?format=csv&of=topic&topic=orders&sql=a%3D", http.StatusBadRequest)
	b.stop(t)
	l.await("cluster", "no broker of broker-b is registered")
	inChinese("GET /console/topics?q=", http.StatusOK)
}

func TestConsole_TakesOnlyTheBlankForASeparatorOfKeys(t *testing.T) {
	l, a := newLabOfOne(t)
	l.expect(0, "", "topics create -q 1 orders")
	l.await("topics orders", "broker-a")
	send := func(body, keys string) {
		succeeds(t, append(strings.Fields("send orders "+body+l.at), "-p", "KEYS="+keys)...)
	}
	send("apart", "全 角")
	l.visit(a, "GET /console/find?q="+url.QueryEscape("全\u3000角"), http.StatusOK, ">apart<")
	for _, key := range []string{"全\u3000角", "no\u00a0break", "tab\tkey"} {
		send("whole", "other "+key)
		for _, path := range []string{"find?q=", "topic?topic=orders&key="} {
			page := l.visit(a, "GET /console/"+path+url.QueryEscape(key), http.StatusOK, ">whole<")
			assert.False(t, strings.Contains(page, ">apart<"), "%s%q finds its parts", path, key)
		}
		assert.Contains(t, succeeds(t, append(strings.Fields("tail orders"+l.at), "--key", key)...), "whole", "tail --key %q prints", key)
	}
}

func TestDeletingATopicSaysWhatBecomesOfItsPendingMessages(t *testing.T) {
	l, a := newLabOfOne(t)
	l.expect(0, "", "topics create -q 1 orders")
	l.await("topics orders", "broker-a")
	l.expect(0, "", "send orders later --in 1h")
	l.visit(a, "GET /console/delete-topic?topic=orders", http.StatusOK, pendingAfterDeletion)
	l.expect(1, pendingAfterDeletion, "topics delete orders")
	l.expect(0, pendingAfterDeletion, "topics delete orders --yes")
}
