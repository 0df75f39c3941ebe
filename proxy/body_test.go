package proxy_test

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"fmt"
	"strings"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"

	"github.com/wheelmq/wheelmq/internal/model/compression"
)

func gzipped(text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	must(w.Write([]byte(text)))
	must(0, w.Close())
	return packed.String()
}

func TestCompressedBody_IsWhatItsLabelSays(t *testing.T) {
	l := parallelLab(t)
	u := l.createTopic("NORMAL", 1).connect()
	receive := func(sent string) *v2.Message {
		u.send(sent, &v2.SystemProperties{BodyEncoding: v2.Encoding_GZIP})
		m := u.poll()().messages[0]
		l.equal(m.SystemProperties.BodyDigest.Checksum, fmt.Sprintf("%X", md5.Sum(m.Body)))
		return m
	}
	m := receive(gzipped("small"))
	l.equal(fmt.Sprint(m.SystemProperties.BodyEncoding, " ", string(m.Body)), "IDENTITY small")
	l.equal(string(must(l.broker.Control().Messages("T"))[0].Body), "small")

	large := gzipped(strings.Repeat("x", 4<<20))
	for language, want := range map[string]string{"NODE_JS": "GZIP GZIP", "CPP": "GZIP ZLIB", "RUST": "IDENTITY ZLIB"} {
		u.ctx = metadata.NewOutgoingContext(u.ctx, metadata.Pairs("x-mq-client-id", u.id, "x-mq-language", language))
		m = receive(large)
		l.equal(fmt.Sprint(m.SystemProperties.BodyEncoding, " ", compression.Format(m.Body)), want)
		l.equal(len(must(compression.Decompress(m.Body, compression.MaxBytes))), 4<<20)
	}

	m = receive("not zlib")
	l.equal(fmt.Sprint(m.SystemProperties.BodyEncoding, " ", string(m.Body)), "IDENTITY not zlib")
	l.equal(m.UserProperties["WMQ_BODY_COMPRESSION"], "ZLIB")

	l.status(u.trySend(newMessage(gzipped("cut")[:12], &v2.SystemProperties{BodyEncoding: v2.Encoding_GZIP})), v2.Code_MESSAGE_CORRUPTED)
}
