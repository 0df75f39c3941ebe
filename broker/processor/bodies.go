package processor

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// decodeBody reads a request's JSON body. A body that is missing or broken is code 1.
func decodeBody(ex *remoting.Exchange, v any) error {
	if err := fastjson.Unmarshal(ex.Req.Body, v); err != nil {
		return remoting.Errorf(remoting.SystemError, "the request's body cannot be read: %v", err)
	}
	return nil
}

// withBody returns a handler that decodes the request's JSON body for serve.
func withBody[Body any](serve func(*remoting.Exchange, *Body) error) remoting.Handler {
	return func(ex *remoting.Exchange) error {
		body := new(Body)
		if err := decodeBody(ex, body); err != nil {
			return err
		}
		return serve(ex, body)
	}
}

// encodeBody sets a reply's JSON body.
func encodeBody(ex *remoting.Exchange, v any) error {
	body, err := fastjson.Marshal(v)
	ex.Reply.Body = body
	return err
}

// addMember adds a member to the JSON object in a reply's body, which has at least one already.
func addMember(ex *remoting.Exchange, name string, v any) error {
	text, err := fastjson.Marshal(v)
	if err != nil {
		return fmt.Errorf("processor: encode %s: %w", name, err)
	}
	ex.Reply.Body = fmt.Appendf(bytes.TrimSuffix(ex.Reply.Body, []byte("}")), `,%q:%s}`, name, text)
	return nil
}

// queueTable is a map whose keys are MessageQueue objects, as Java's classes require.
type queueTable []fastjson.Entry

func (t *queueTable) add(queue remoting.MessageQueue, row any) error {
	key, err := fastjson.Marshal(&queue)
	if err != nil {
		return err
	}
	value, err := fastjson.Marshal(row)
	if err != nil {
		return err
	}
	*t = append(*t, fastjson.Entry{Key: key, Value: value})
	return nil
}

// body is {"offsetTable":{…},"<rateKey>":<rate>}.
func (t queueTable) body(rateKey string, rate float64) []byte {
	body := fastjson.AppendObjectKeyed([]byte(`{"offsetTable":`), t)
	body = append(body, ',')
	body = remoting.AppendJSONString(body, rateKey)
	body = append(body, ':')
	body = strconv.AppendFloat(body, rate, 'f', -1, 64)
	return append(body, '}')
}

// object is {"<key>":{…}}.
func (t queueTable) object(key string) []byte {
	body := append([]byte{'{'}, remoting.AppendJSONString(nil, key)...)
	return append(fastjson.AppendObjectKeyed(append(body, ':'), t), '}')
}

// decodeEach decodes the entries of a list, each over its own copy of the defaults.
func decodeEach[T any](entries []json.RawMessage, defaults func(name string) T) ([]T, error) {
	list := make([]T, len(entries))
	for i, entry := range entries {
		list[i] = defaults("")
		if err := fastjson.Unmarshal(entry, &list[i]); err != nil {
			return nil, remoting.Errorf(remoting.SystemError, "entry %d of the list cannot be read: %v", i, err)
		}
	}
	return list, nil
}
