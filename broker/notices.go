package broker

import (
	"slices"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/internal/base/notice"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/misspelt"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// noticeNamespace is the step that notices a client with namespaceV2. The older namespace is part of the names.
func (b *Broker) noticeNamespace(ex *remoting.Exchange, _ *remoting.Route) error {
	if !b.opts.Notices.Wants(notice.Namespace) {
		return nil
	}
	if namespace, _ := ex.Req.Ext.Get(remoting.FieldNamespace); len(namespace) > 0 {
		b.opts.Notices.Post(notice.Namespace, string(namespace))
	}
	return nil
}

// noticeStartDeliverTime is the hook that notices a delay of Alibaba's client while its key is off.
func (b *Broker) noticeStartDeliverTime(rec *message.Record, origin appender.Origin) error {
	if rec.Ordinary || rec.OnlyTimer || origin != appender.FromClient {
		return nil
	}
	if !b.opts.Notices.Wants(notice.StartDeliverTime) || b.live.Get().StartDeliverTimeEnable || message.HasTimer(rec.Properties) {
		return nil
	}
	if _, asked := message.PropertyGet(rec.Properties, message.PropertyStartDeliverTime); asked {
		b.opts.Notices.Post(notice.StartDeliverTime, rec.Topic)
	}
	return nil
}

// noticeMisspeltProperty returns the hook that notices a near miss of one of WheelMQ's properties. It refuses nothing,
// because the name may be the application's own.
func (b *Broker) noticeMisspeltProperty() appender.Hook {
	finder := misspelt.Finder{NowMs: b.opts.Clock.NowMillis}
	return func(rec *message.Record, origin appender.Origin) error {
		if rec.Ordinary || rec.OnlyTimer || origin != appender.FromClient {
			return nil
		}
		for name, meant := finder.Find(rec.Properties); name != nil; name, meant = finder.Find(rec.Properties) {
			b.opts.Notices.PostAbout(notice.MisspeltProperty, string(name), rec.Topic, string(name), meant)
		}
		return nil
	}
}

// producerFindings reports the mistakes of producers whose sends are accepted.
func (b *Broker) producerFindings() []finding.Finding {
	delays := slices.DeleteFunc(b.delayMistakes.Findings(), func(f finding.Finding) bool { return b.topics.GetString(f.Topic) == nil })
	return append(delays, b.clientCheck.ProducerFindings()...)
}
