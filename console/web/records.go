package web

import (
	"context"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

var readHolders = operations.Define("console-holders", func(_ context.Context, t operations.Target, key string) ([]string, error) {
	return t.Broker.TopicsWithKey(key), nil
})

// findRecords returns all records of a message. Each broker looks through its own topics, unless one is too old for that.
func (r *request) findRecords(id, topic string) ([]admin.Message, error) {
	return r.admin.FindAmong(r.ctx, id, topic, r.holders, noProgress)
}

func (r *request) holders(key string) (topics []string, err error) {
	for _, m := range r.view.Members() {
		own, err := readHolders.On(r.ctx, m, key)
		if err != nil {
			return nil, err
		}
		topics = append(topics, own...)
	}
	return topics, nil
}
