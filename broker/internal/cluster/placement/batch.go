package placement

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// A batch is a send of several messages, of which some have a dedup key.
type batch struct {
	items [][]byte // encoded
	// keys has the key that decides each item's home, or "". Under dedup.retries, the items without a dedup key share one
	// key, and so stay together.
	keys []string
}

func isBatch(h *remoting.SendMessageRequest, code int32) bool {
	return h.Batch || code == remoting.SendBatchMessage
}

// batchOf returns nil unless a request is a valid batch with keys that have homes.
func (s *Service) batchOf(command *remoting.Command, h *remoting.SendMessageRequest) *batch {
	if !isBatch(h, command.Code) {
		return nil
	}
	first, _, err := message.NextInBatch(command.Body)
	config := s.homed(string(h.Topic), first.Properties)
	if err != nil || config == nil {
		return nil
	}
	b, shared := new(batch), ""
	for body := command.Body; len(body) > 0; {
		item, rest, err := message.NextInBatch(body)
		if err != nil || len(b.items) == message.MaxBatchMessages {
			return nil
		}
		key := message.PropertyText(item.Properties, message.PropertyDedupKey)
		if key == "" && topic.DedupsRetries(config) {
			own := message.PropertyText(item.Properties, message.PropertyUniqKey)
			shared = cmp.Or(shared, own, message.PropertyText(h.Properties, message.PropertyUniqKey))
			key = shared
		}
		b.items, b.keys = append(b.items, body[:len(body)-len(rest)]), append(b.keys, key)
		body = rest
	}
	if len(b.placing()) == 0 {
		return nil
	}
	return b
}

// placing returns the keys that are not empty.
func (b *batch) placing() []string {
	return slices.DeleteFunc(slices.Clone(b.keys), func(key string) bool { return key == "" })
}

// placeBatch stores a batch at the home of its keys. If the keys have several homes, each home gets a part.
func (s *Service) placeBatch(ex *remoting.Exchange, name string, b *batch, store remoting.Handler) (err error) {
	keys, here := b.placing(), false
	s.opts.Homes.Here(name, keys[0], func() {
		if here = s.opts.Homes.AllHere(name, keys); here {
			err = store(ex)
		}
	})
	if here {
		return err
	}
	for i, item := range b.items {
		b.items[i] = slices.Clone(item) // the items alias the exchange
	}
	return s.later(ex, "", func(ctx context.Context, r *request) (*remoting.Command, error) {
		homeOf, err := s.opts.Homes.Of(ctx, name)
		if err != nil {
			return nil, remoting.Errorf(remoting.ServiceNotAvailable, "another broker group may hold a key: %v", peers.Explain(err))
		}
		parts := b.split(r, homeOf)
		tasks.Each(parts, func(_ int, p *part) { p.answer, p.err = s.sendHome(ctx, &p.request, name, p.key) })
		return join(parts, len(b.items))
	})
}

// A part is the messages of a batch that one send carries.
type part struct {
	request
	home, key string
	positions []int
	flag      int32 // of a message that goes alone

	await  Answer // from the send until its answer is read
	answer *remoting.Command
	err    error
}

// split returns the parts in the order of their first messages. Messages without a key go with the first key.
func (b *batch) split(whole *request, homeOf func(key string) string) (parts []*part) {
	firstKey := b.placing()[0]
	for i, item := range b.items {
		key := cmp.Or(b.keys[i], firstKey)
		home := homeOf(key)
		at := slices.IndexFunc(parts, func(p *part) bool { return p.home == home })
		if at < 0 {
			at, parts = len(parts), append(parts, &part{request: *whole, home: home, key: key})
			parts[at].command.Body = nil
		}
		p := parts[at]
		p.positions, p.command.Body = append(p.positions, i), append(p.command.Body, item...)
	}
	return parts
}

// join merges the answers of the parts. If a part has failed, the client's retry stores only what is missing.
func join(parts []*part, messages int) (*remoting.Command, error) {
	answer, duplicates := parts[0].answer, 0
	if len(parts) == 1 {
		return answer, parts[0].err
	}
	ids, offsets := make([]string, messages), make([]string, messages)
	firstIDs := make([]string, messages)
	for _, p := range parts {
		if p.err != nil || p.field("msgId") == "" {
			return p.answer, p.err
		}
		answer.Code = cmp.Or(answer.Code, p.answer.Code)
		first, _ := strconv.ParseInt(p.field("queueOffset"), 10, 64) // a broker has written both numbers
		dropped, _ := strconv.Atoi(p.field(remoting.FieldDuplicates))
		duplicates += dropped
		for i, position := range p.positions {
			offsets[position] = strconv.FormatInt(first+int64(i), 10)
		}
		p.spread(ids, "msgId")
		p.spread(offsets, remoting.FieldQueueOffsets)
		if len(p.positions) == 1 && dropped == 1 {
			p.spread(firstIDs, "transactionId")
		}
		p.spread(firstIDs, remoting.FieldFirstIDs)
	}
	joined := map[string]string{"msgId": strings.Join(ids, ","), remoting.FieldQueueOffsets: strings.Join(offsets, ",")}
	if duplicates > 0 {
		joined[remoting.FieldDuplicates], joined[remoting.FieldFirstIDs] = strconv.Itoa(duplicates), strings.Join(firstIDs, ",")
	}
	return withFields(answer, joined), nil
}

// withFields returns an answer in which these fields replace those of the same names.
func withFields(answer *remoting.Command, fields map[string]string) *remoting.Command {
	changed := &remoting.Command{Code: answer.Code, Remark: answer.Remark}
	for _, f := range answer.Ext.All() {
		if _, replaced := fields[string(f.Key)]; !replaced {
			changed.Ext.Add(f.Key, f.Value)
		}
	}
	for name, value := range fields {
		changed.Ext.Set(name, value)
	}
	return changed
}

func (p *part) field(name string) string {
	value, _ := p.answer.Ext.Get(name)
	return string(value)
}

// spread puts the elements of a list in the part's answer at their positions in the whole batch.
func (p *part) spread(into []string, name string) {
	if list := strings.Split(p.field(name), ","); p.field(name) != "" && len(list) == len(p.positions) {
		for i, position := range p.positions {
			into[position] = list[i]
		}
	}
}
