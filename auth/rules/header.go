package rules

import (
	"bytes"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/plainsend"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
)

// A check requires one of a request's permissions.
type check func(*request) error

type request struct {
	*Checker
	cmd     *remoting.Command
	caller  auth.Caller
	topicAt TopicAt
}

func (r *request) field(name string) []byte {
	value, _ := r.cmd.Ext.Get(name)
	return value
}

// requireOr requires what RocketMQ does, or else an alternative that a difference offers.
func (r *request) requireOr(need auth.Need, id difference.ID, alternative auth.Need) error {
	if r.caller.May(need) || (r.caller.May(alternative) && r.Differences.Use(id)) {
		return nil
	}
	return r.caller.Require(need)
}

// requireRead requires Get, and accepts Sub: a consumer can learn the same by pulling.
func (r *request) requireRead(need auth.Need) error {
	alternative := need
	alternative.Actions |= sub
	return r.requireOr(need, difference.SubIncludesReads, alternative)
}

// A resource turns a name into a need: auth.OnTopic or auth.OnGroup.
type resource func(name []byte, actions auth.Actions) auth.Need

func private(on resource) resource {
	return func(name []byte, actions auth.Actions) auth.Need {
		need := on(name, actions)
		need.Private = true
		return need
	}
}

func explicit(on resource) resource {
	return func(name []byte, actions auth.Actions) auth.Need {
		need := on(name, actions)
		need.Explicit = true
		return need
	}
}

// field checks the resource that an ext field names. A missing field is the empty name, which only wildcards match.
func field(name string, on resource, actions auth.Actions) check {
	return func(r *request) error { return r.caller.Require(on(r.field(name), actions)) }
}

func optional(name string, then check) check {
	return func(r *request) error {
		if len(r.field(name)) == 0 {
			return nil
		}
		return then(r)
	}
}

func topic(actions auth.Actions) check              { return field("topic", auth.OnTopic, actions) }
func optionalTopic(actions auth.Actions) check      { return optional("topic", topic(actions)) }
func group(name string, actions auth.Actions) check { return field(name, auth.OnGroup, actions) }
func consumerGroup(actions auth.Actions) check      { return group("consumerGroup", actions) }

func cluster(actions auth.Actions) check {
	return func(r *request) error { return r.caller.Require(r.Guard.OnCluster(actions)) }
}

func superUser(r *request) error {
	if r.caller.Unrestricted() {
		return nil
	}
	return r.caller.Refuse(auth.NotAdmin, "this request needs a super user")
}

func send(r *request) error {
	need := auth.OnTopic(remoting.SendTopic(&r.cmd.Ext), pub)
	need.Explicit = need.WritesTrace() && !r.plain()
	return r.caller.Require(need)
}

// reply lets every user answer a request. The broker also stores a reply, so anything more makes it a send.
func reply(r *request) error {
	name := remoting.SendTopic(&r.cmd.Ext)
	if string(name) == r.ReplyTopic && r.plain() && !r.caller.Denied(auth.OnTopic(name, pub)) {
		return nil
	}
	return send(r)
}

// plain reports whether a send asks for no later work. The handler refuses an unreadable header, and such work in a batch of traces.
func (r *request) plain() bool {
	var h remoting.SendMessageRequest
	return h.Decode(&r.cmd.Ext) != nil || plainsend.Is(h.SysFlag, h.Properties)
}

func queueOffsets(r *request) error { return r.requireRead(auth.OnTopic(r.field("topic"), get)) }

// poppedTopic lets group G acknowledge in %RETRY%G_T and %RETRY%G+T if it may consume T. Reads get no such
// allowance, because %RETRY%G_T may also be the retry topic of a group G_T.
func poppedTopic(r *request) error {
	name := r.field("topic")
	rest, retry := topicname.CutRetry(name)
	rest, own := bytes.CutPrefix(rest, r.field("consumerGroup"))
	if retry && own && len(rest) > 1 && (rest[0] == '_' || rest[0] == '+') {
		return r.requireOr(auth.OnTopic(name, sub), difference.PopRetriesPermitted, auth.OnTopic(rest[1:], sub))
	}
	return r.caller.Require(auth.OnTopic(name, sub))
}

func topicList(r *request) error {
	for name := range bytes.SplitSeq(r.field("topicList"), []byte(";")) {
		if name = bytes.TrimSpace(name); len(name) == 0 {
			continue
		}
		if err := r.caller.Require(auth.OnTopic(name, get)); err != nil {
			return err
		}
	}
	return nil
}

// deleteRoute also admits a user who may delete the topic: mqadmin deleteTopic calls brokers and name servers.
func deleteRoute(r *request) error {
	if r.caller.May(auth.OnTopic(r.field("topic"), auth.Delete)) {
		return nil
	}
	return cluster(update)(r)
}
