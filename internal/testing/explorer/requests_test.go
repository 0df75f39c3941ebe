package explorer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/wheelmq/wheelmq/remoting"
)

// fields are the header of a request, the properties of a message, or a JSON object.
type fields map[string]any

// exchange makes a remoting request and returns any answer.
func (w *world) exchange(broker string, code int32, header fields, body []byte) *remoting.Command {
	ext := new(remoting.ExtWriter)
	for name, value := range header {
		ext.String(name, fmt.Sprint(value))
	}
	return result(w.master(broker).conn.Exchange(w.ctx, code, ext, body))
}

// call makes a request that must succeed, or get one of the given codes.
func (w *world) call(broker string, code int32, header fields, also ...int32) *remoting.Command {
	answer := w.exchange(broker, code, header, nil)
	if !slices.Contains(also, answer.Code) {
		w.must(refusal(answer))
	}
	return answer
}

func refusal(answer *remoting.Command) error {
	return errorUnless(answer.Code == remoting.Success, "code %d: %s", answer.Code, answer.Remark)
}

func field(answer *remoting.Command, name string) string {
	value, _ := answer.Ext.Get(name)
	return string(value)
}

// request asks a server's HTTP port. A body that is no string goes as JSON.
func (w *world) request(s *server, method, path string, body any) ([]byte, error) {
	data := result(json.Marshal(body))
	if text, ok := body.(string); ok {
		data = []byte(text)
	}
	req := result(http.NewRequestWithContext(w.ctx, method, "http://"+s.HTTPAddr()+path, bytes.NewReader(data)))
	answer, err := w.web.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	data, err = io.ReadAll(answer.Body)
	whole := answer.StatusCode < 300 && answer.Header.Get("Wheelmq-Left-Out") == ""
	return data, errors.Join(err, errorUnless(whole, "%s %s: %s", method, path, bytes.TrimSpace(data)))
}

// ask makes an HTTP request of the cluster, and decodes the answer unless result is nil.
func (w *world) ask(method, path string, body, result any) error {
	data, err := w.request(w.front, method, path, body)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(data, result)
}

func (w *world) post(path string, body, result any) { w.must(w.ask("POST", path, body, result)) }

func ms(n int64) string { return fmt.Sprint(n, "ms") }

func noProgress(_, _ int64) {}
