package broker_test

import (
	"runtime"
	"testing"

	"github.com/wheelmq/wheelmq/remoting"
)

func benchLiteLab(b *testing.B, groupAttributes ...string) *lab {
	l := newLab(b)
	l.disk, l.config.StorePathRootDir = nil, b.TempDir()
	l.config.MappedFileSizeCommitLog = 256 << 20
	l.open(startMs)
	b.Cleanup(func() { l.close() })
	l.makeParent("")
	l.bind("G", groupAttributes...)
	return l
}

func liveHeap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// An operation is one lite topic, with one message, that is popped and acknowledged. Use -benchtime 1000000x.
func BenchmarkLite_Drain(b *testing.B) {
	for name, attributes := range map[string][]string{"subscribed": nil, "wildcard": {wildcard}} {
		b.Run(name, func(b *testing.B) {
			l, names := benchLiteLab(b, attributes...), liteNames(b.N)
			l.sendLite(names...)
			before := liveHeap()
			b.ReportAllocs()
			b.ResetTimer()
			c := l.liteClient("G", "c").complete(names...)
			for got := 0; got < b.N; {
				list := c.hold().messagesOf(c.conn.answer(b))
				c.ack(list...)
				got += len(list)
			}
			b.StopTimer()
			b.ReportMetric((liveHeap()-before)/float64(b.N), "kept-B/op")
			runtime.KeepAlive(names)
		})
	}
}

// An operation is the refresh of a set of 2,000 lite topics that has not changed.
func BenchmarkLite_EqualSet(b *testing.B) {
	l := benchLiteLab(b)
	c := l.liteClient("G", "c")
	body := l.encode(remoting.LiteSubscriptionBody{SubscriptionSet: []remoting.LiteSubscription{{
		Action: remoting.LiteCompleteAdd, ClientID: "c", Group: "G", Topic: "T", LiteTopicSet: liteNames(2000),
	}}})
	b.ReportAllocs()
	for b.Loop() {
		l.wantCode(c.do(remoting.LiteSubscriptionCtl, nil, body).Code, remoting.Success)
	}
}

// An operation is a send that wakes a held pop, and the acknowledgement.
func BenchmarkLite_Wake(b *testing.B) {
	l := benchLiteLab(b)
	c := l.liteClient("G", "c").add("a")
	b.ReportAllocs()
	for b.Loop() {
		c.hold()
		l.sendLite("a")
		c.ack(c.wantAnswer("a")...)
	}
}
