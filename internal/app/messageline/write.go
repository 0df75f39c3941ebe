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

// WholeBytes is the largest content that is encoded in one piece.
const WholeBytes = 64 << 10

// Write writes a line with the content of its body, and holds only a piece of that at a time. No write splits a character.
func Write(to io.Writer, line Line) error {
	content := compression.ContentOf(line.Body, line.Compressed)
	line.Compressed = content.Format
	if content.Size <= WholeBytes {
		line.Body = content.Head(WholeBytes)
		return writeWhole(to, &line, content.Text)
	}
	line.Body, line.Text = []byte{}, ""
	return WriteAround(to, line, content)
}

// WriteAround writes a value as a JSON line, and fills its empty member body with a content, in pieces. A text also gets the member text.
func WriteAround(to io.Writer, value any, content compression.Content) error {
	var frame bytes.Buffer
	if err := newEncoder(&frame).Encode(value); err != nil {
		return err
	}
	const empty = `"body":""`
	at := bytes.LastIndex(frame.Bytes(), []byte(empty)) // the properties come earlier
	before, after := frame.Bytes()[:at], frame.Bytes()[at+len(empty):]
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
