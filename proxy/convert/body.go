package convert

import (
	"errors"
	"maps"

	"google.golang.org/protobuf/proto"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/model/compression"
)

// propertyCompression names the format of a body that reaches a client as it is stored.
const propertyCompression = "WMQ_BODY_COMPRESSION"

// maxPlainBytes leaves room for properties in the 4 MiB that the Node, C# and Rust clients accept as one message.
const maxPlainBytes = 4<<20 - 64<<10

// Decompressed returns a copy of a compressed message with a body that a client of this x-mq-language can read.
//
// Only a plain body suits every client: under the label GZIP, Node expects gzip, C++ zlib, Python and Go either, and
// Rust ignores it. If the body cannot be converted, the error says why, and the copy has the stored bytes without that
// label, since a client that fails to decompress one message may drop its whole batch.
func Decompressed(m *v2.Message, language string) (*v2.Message, error) {
	out := &v2.Message{Topic: m.Topic, UserProperties: m.UserProperties, SystemProperties: proto.CloneOf(m.SystemProperties)}
	body, encoding, err := readableBody(m.Body, language)
	if err != nil {
		body, encoding = m.Body, v2.Encoding_IDENTITY
		out.UserProperties = map[string]string{propertyCompression: compression.Format(body)}
		maps.Copy(out.UserProperties, m.UserProperties)
	}
	out.Body, out.SystemProperties.BodyEncoding = body, encoding
	out.SystemProperties.BodyDigest.Checksum = checksum(body)
	return out, err
}

func readableBody(stored []byte, language string) (body []byte, encoding v2.Encoding, err error) {
	body, err = compression.Decompress(stored, maxPlainBytes)
	switch {
	case !errors.Is(err, compression.ErrTooLarge) || language == "RUST":
		return body, v2.Encoding_IDENTITY, err
	case language == "CPP":
		body, err = compression.Convert(stored, compression.Zlib)
	default:
		body, err = compression.Convert(stored, compression.Gzip)
	}
	return body, v2.Encoding_GZIP, err
}

// storedBody returns the body to store. Remoting consumers read a compressed one as zlib.
func storedBody(m *v2.Message) ([]byte, error) {
	if m.SystemProperties.BodyEncoding != v2.Encoding_GZIP || compression.Format(m.Body) != compression.Gzip {
		return m.Body, nil
	}
	return AsZlib(m.Body)
}

// AsZlib converts a compressed body, and refuses one that is corrupt or expands too far.
func AsZlib(packed []byte) ([]byte, error) {
	body, err := compression.Convert(packed, compression.Zlib)
	switch {
	case errors.Is(err, compression.ErrTooLarge):
		return nil, Errorf(v2.Code_MESSAGE_BODY_TOO_LARGE, "%v", err)
	case err != nil:
		return nil, Errorf(v2.Code_MESSAGE_CORRUPTED, "%v", err)
	}
	return body, nil
}
