package processor

import (
	"encoding/json"
	"slices"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/remoting"
)

// Findings returns the route of GET_FINDINGS. Each call of list must return a new slice. rights may be nil.
func Findings(list func() []finding.Finding, cluster string, rights Rights) []remoting.Route {
	handler := func(ex *remoting.Exchange) (err error) {
		found := list()
		if rights != nil {
			found = permittedFindings(found, cluster, rights.Restricted(ex))
		}
		ex.Reply.Body, err = json.Marshal(finding.Shorten(found, finding.MaxOfKind))
		return err
	}
	return []remoting.Route{
		{Code: remoting.GetFindings, Does: remoting.Reads, Class: remoting.Query, Handler: handler, Since: "WheelMQ", Test: "cmd/wheelmq/incidents_test.go"},
	}
}

// permittedFindings leaves an application's user what its own requests would show: why the broker refuses everybody, and
// what holds its consumer groups back.
func permittedFindings(list []finding.Finding, cluster string, user *auth.Caller) []finding.Finding {
	if user == nil {
		return list
	}
	finding.Unquote(list)
	if user.May(auth.Need{Type: auth.Cluster, Name: []byte(cluster), Actions: auth.Get}) {
		return list
	}
	return slices.DeleteFunc(list, func(f finding.Finding) bool {
		if f.Group == "" {
			return f.Severity != finding.Down || !slices.Contains([]finding.Kind{finding.DiskFull, finding.NeedsRestart, finding.Replication}, f.Kind)
		}
		return !user.May(auth.OnGroup([]byte(f.Group), auth.Sub)) || (f.Topic != "" && !user.May(auth.OnTopic([]byte(f.Topic), auth.Sub)))
	})
}
