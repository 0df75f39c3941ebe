package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
)

// Content types of responses.
const (
	jsonType = "application/json"
	textType = "text/plain; charset=utf-8"
	yamlType = "application/yaml"
)

// text and yaml are responses that are not JSON.
type (
	text string
	yaml []byte
)

// respond writes a route's result; nil becomes 204. It calls encoded before it waits for the client.
func (a *API) respond(w http.ResponseWriter, status int, got any, encoded func()) {
	var body []byte
	switch got := got.(type) {
	case nil:
		w.WriteHeader(http.StatusNoContent)
		return
	case stream:
		got(w)
		return
	case text:
		w.Header().Set("Content-Type", textType)
		body = []byte(got)
	case yaml:
		w.Header().Set("Content-Type", yamlType)
		body = got
	default:
		w.Header().Set("Content-Type", jsonType)
		var out bytes.Buffer
		enc := json.NewEncoder(&out)
		enc.SetEscapeHTML(false)
		if err := enc.Encode(got); err != nil {
			a.log.WithError(err).Error("cannot encode a test API response")
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		body = out.Bytes()
	}
	encoded()
	if status != 0 {
		w.WriteHeader(status)
	}
	if _, err := w.Write(body); err != nil {
		a.log.WithError(err).Debug("cannot write a test API response")
	}
}

// nonNil makes an empty list encode as [] instead of null.
func nonNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
