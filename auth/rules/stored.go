package rules

import (
	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// onMessage returns the need for the topic of a stored message. Without one the request must end here: a message
// could arrive at the offset before the handler runs.
func (r *request) onMessage(offset int64, actions auth.Actions) (auth.Need, error) {
	name, ok := r.topicAt(offset)
	if !ok {
		return auth.Need{}, remoting.Errorf(remoting.SystemError, "can not find message by the offset, %d", offset)
	}
	return explicit(private(auth.OnTopic))([]byte(name), actions), nil
}

func (r *request) requireMessage(offset int64, actions auth.Actions) error {
	need, err := r.onMessage(offset, actions)
	if err != nil {
		return err
	}
	return r.caller.Require(need)
}

func halfMessage(r *request) error {
	var h remoting.EndTransactionRequest
	if err := remoting.DecodeHeader(&r.cmd.Ext, &h); err != nil {
		return err
	}
	return r.requireMessage(h.CommitLogOffset, pub)
}

// sentBackMessage keeps a consumer from copying a foreign message into its own retry topic.
func sentBackMessage(r *request) error {
	need, err := r.onSentBack()
	if err != nil {
		return err
	}
	return r.caller.Require(need)
}

func (r *request) onSentBack() (auth.Need, error) {
	var h remoting.ConsumerSendMsgBackRequest
	if err := remoting.DecodeHeader(&r.cmd.Ext, &h); err != nil {
		return auth.Need{}, err
	}
	return r.onMessage(h.Offset, sub)
}

func viewedMessage(r *request) error {
	var h remoting.ViewMessageRequest
	if err := remoting.DecodeHeader(&r.cmd.Ext, &h); err != nil {
		return err
	}
	need, err := r.onMessage(h.Offset, get)
	if err != nil {
		return err
	}
	return r.requireRead(need)
}

func messageByID(actions auth.Actions) check {
	return func(r *request) error {
		_, offset, err := message.ParseOffsetID(string(r.field("msgId")))
		if err != nil {
			return remoting.Errorf(remoting.SystemError, "msgId %.64q is not an offset message id", r.field("msgId"))
		}
		return r.requireMessage(offset, actions)
	}
}
