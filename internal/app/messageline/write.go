package messageline

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"

	"github.com/wheelmq/wheelmq/internal/model/compression"
)

// wholeBytes is the largest content that is encoded in one piece.
const wholeBytes = 64 << 10

// Write writes a line with the content of its body, and holds only a piece of that at a time. No write splits a character.
func Write(to io.Writer, line Line) error {
	content := compression.ContentOf(line.Body, line.Compressed)
	line.Compressed = content.Format
	line.Body, line.Text = nil, ""
	if content.Size <= wholeBytes {
		line.Body = content.Head(wholeBytes)
		line.Text = Of(&line.Message).Text
		return newEncoder(to).Encode(line)
	}
	var frame bytes.Buffer
	if err := newEncoder(&frame).Encode(line); err != nil {
		return err
	}
	before, after, _ := bytes.Cut(frame.Bytes(), []byte(`"body":null`)) // a property is never null
	if _, err := fmt.Fprintf(to, `%s"body":"`, before); err != nil {
		return err
	}
	encoded := base64.NewEncoder(base64.StdEncoding, to)
	if err := cmp.Or(content.Copy(encoded), encoded.Close()); err != nil {
		return err
	}
	if content.Text {
		if err := writeText(to, content); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(to, `"%s`, after)
	return err
}

// writeText closes the string before, and writes the member text without its closing quote.
func writeText(to io.Writer, content compression.Content) error {
	if _, err := io.WriteString(to, `","text":"`); err != nil {
		return err
	}
	var quoted bytes.Buffer
	return content.Each(func(piece []byte) error {
		quoted.Reset()
		if err := newEncoder(&quoted).Encode(string(piece)); err != nil {
			return err
		}
		_, err := to.Write(quoted.Bytes()[len(`"`) : quoted.Len()-len("\"\n")])
		return err
	})
}

func newEncoder(to io.Writer) *json.Encoder {
	encoder := json.NewEncoder(to)
	encoder.SetEscapeHTML(false)
	return encoder
}
