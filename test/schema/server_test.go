package schema

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
)

const user, password = "tester", "open-sesame"

// server has users, so that their routes work too.
type server struct {
	t   *testing.T
	url string
}

func start(t *testing.T) server {
	target := peer.StartTarget(t, map[string]string{
		"authenticationEnabled": "true", "authorizationEnabled": "true",
		"initAuthenticationUser": fmt.Sprintf(`{"username":%q,"password":%q}`, user, password),
	})
	return server{t, "http://" + target.HTTPAddr}
}

// call makes a request that must succeed.
func (s server) call(method, path, body string) (answer object) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	must(s.t, err)
	r.SetBasicAuth(user, password)
	response, err := http.DefaultClient.Do(r)
	must(s.t, err)
	defer response.Body.Close()
	must(s.t, json.NewDecoder(response.Body).Decode(&answer))
	require.Equal(s.t, response.StatusCode/100, 2, "%s %s: %s %v", method, path, response.Status, answer)
	return answer
}

func first(answer object, list string) object { return answer[list].([]any)[0].(object) }

// fill stores something for each operation to work on, and returns the parameters that name it, by operation.
func (s server) fill() map[string]object {
	const topic, group = "stock", "clerks"
	send := func(topic, query string) string {
		return s.call("POST", "/api/v1/topics/"+topic+"/messages?"+query, "a body")["msgId"].(string)
	}
	const consume = "/api/v1/topics/" + topic + "/groups/" + group
	receive := func() object { return first(s.call("POST", consume+"/receive?wait=1m&invisible=1h", ""), "messages") }
	values := map[string]object{"send": {"topic": "orders", "delay": "1h", "name": "report"}}
	send("orders", "")
	for _, id := range []string{"readMessage", "moveMessage", "cancelMessage"} {
		values[id] = object{"topic": topic, "id": send(topic, "delay=1h&key=k&tag=t&property=a=b"), "delay": "2h"}
	}
	for _, id := range []string{"firePending", "reschedulePending", "cancelPending"} {
		values[id] = object{"id": first(s.call("GET", "/admin/pending?key="+send(topic, "delay=1h"), ""), "pending")["id"]}
	}
	for _, id := range []string{"pauseNamed", "resumeNamed", "changeNamed", "endNamed"} {
		send(topic, "property=WMQ_REPEAT=@yearly&delay=1h&name="+id)
		values[id] = object{"topic": topic, "key": id, "times": 9}
	}
	for _, id := range []string{"ack", "retry"} {
		send(topic, "")
		values[id] = object{"topic": topic, "group": group, "handle": []any{receive()["handle"]}}
	}
	send(topic, "")
	for attempt := 0; attempt <= 16; attempt++ {
		s.call("POST", consume+"/retry?delay=0&handle="+receive()["handle"].(string), "")
	}
	values["unsentDeadLetters"] = object{"group": group}
	values["resend"] = object{"id": send(topic, "key=k&tag=t&property=a=b")}
	values["receive"] = object{"topic": topic, "group": group, "max": 16}
	for _, id := range []string{"getAttributes", "setAttributes", "previewPurge", "purge"} {
		values[id] = object{"topic": "orders"}
	}

	send("cancelled", "delay=1h")
	job := s.call("POST", "/admin/jobs", `{"action":"cancel","topic":"cancelled"}`)["id"]
	suite.Eventually(s.t, await.Patience, "the end of the job", func() bool {
		return s.call("GET", fmt.Sprintf("/admin/jobs/%.0f", job), "")["state"] == "done"
	})
	for _, id := range []string{"job", "stopJob", "undoJob"} {
		values[id] = object{"id": job}
	}
	for _, name := range []string{"guest", "visitor", "leaver"} {
		s.call("POST", "/admin/users", `{"name":"`+name+`","producer":["orders"]}`)
	}
	values["getUser"] = object{"user": "guest"}
	values["checkPermission"] = object{"user": "guest", "action": "Pub", "resource": "Topic:orders"}
	return values
}
