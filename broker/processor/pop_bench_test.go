package processor_test

import (
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

// BenchmarkPopAndAck pops 32 messages and acknowledges each separately. One operation is one message.
func BenchmarkPopAndAck(b *testing.B) {
	l := newPopLab(b)
	router := remoting.NewRouter(l.routes, remoting.RouterOptions{Log: testlog.Quiet()})
	c := &conn{id: 1}
	l.putMany(b.N, "", "0123456789012345678901234567890123456789")
	pop := ext{
		"consumerGroup": "g", "topic": "T", "queueId": "-1", "maxMsgNums": "32", "invisibleTime": "60000", "pollTime": "0", "bornTime": "0", "initMode": "0",
		"exp": "*", "expType": "TAG", "order": "false",
	}
	var popEx, ackEx remoting.Exchange
	popEx.Req.Code, ackEx.Req.Code = remoting.PopMessage, remoting.AckMessage
	setFields(&popEx.Req, pop)
	frame := make([]byte, 0, 1<<16)
	handle, offset := make([]byte, 0, 64), make([]byte, 0, 20)
	handleKey, offsetKey := []byte("extraInfo"), []byte("offset")
	fixed := [][2][]byte{{[]byte("consumerGroup"), []byte("g")}, {[]byte("topic"), []byte("T")}, {[]byte("queueId"), []byte("0")}}
	b.ReportAllocs()
	b.ResetTimer()
	for at := 0; at < b.N; {
		popEx.Begin(c)
		router.Serve(&popEx)
		n := len(popEx.Reply.Parts)
		frame = remoting.AppendReplyHead(frame[:0], 1, &popEx.Reply)
		popEx.Reply.Release()
		for i := range n {
			handle = append(handle[:0], "0 "...)
			handle = append(append(handle, popEx.Reply.Ext.Value("popTime")...), " 60000 1 0 broker-a 0 "...)
			handle = strconv.AppendInt(handle, int64(at+i), 10)
			ackEx.Req.Ext.Reset()
			for _, field := range fixed {
				ackEx.Req.Ext.Add(field[0], field[1])
			}
			ackEx.Req.Ext.Add(offsetKey, strconv.AppendInt(offset, int64(at+i), 10))
			ackEx.Req.Ext.Add(handleKey, handle)
			ackEx.Begin(c)
			router.Serve(&ackEx)
			frame = remoting.AppendReplyHead(frame[:0], 1, &ackEx.Reply)
		}
		at += n
	}
	b.StopTimer()
	assert.Equal(b, l.pops.InFlight("g", "T"), 0)
}
