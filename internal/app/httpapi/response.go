package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
)

// Content types of responses.
const (
	jsonType = "application/json"
	textType = "text/plain; charset=utf-8"
	yamlType = "application/yaml"
)

// Headers of a response.
const (
	// BrokerHeader names the group of a server that answers only for itself.
	BrokerHeader = "Wheelmq-Broker"
	// OtherBrokersHeader names the groups that a backup lacks.
	OtherBrokersHeader = "Wheelmq-Other-Brokers"
	// LeftOutHeader repeats the member leftOut.
	LeftOutHeader = "Wheelmq-Left-Out"
	// assumedZoneHeader answers a request with a time that names no zone.
	assumedZoneHeader = "Wheelmq-Assumed-Zone"
)

// A response is a result that writes itself. Any other result becomes JSON.
type response func(http.ResponseWriter)

func document[Body string | []byte](status int, contentType string, body Body) response {
	return func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body)) // fails only if the client has left
	}
}

// responseOf encodes the result of a route.
func (r *routed) responseOf(result any) (response, error) {
	if own, ok := result.(response); ok {
		return own, nil
	}
	body, err := r.to.Report(r.view, result)
	if len(body) == 0 {
		return func(w http.ResponseWriter) { w.WriteHeader(http.StatusNoContent) }, err
	}
	if len(r.view.LeftOut) > 0 {
		list, _ := json.Marshal(r.view.LeftOut) // plain data cannot fail
		r.responseHeader.Set(LeftOutHeader, string(list))
	}
	return document(cmp.Or(r.to.Status, http.StatusOK), jsonType, body), err
}
