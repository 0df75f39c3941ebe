package web

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/model/compression"
)

const (
	maxShown      = 256 << 10 // bytes of a body on its page
	maxJSONDepth  = 32        // indentation grows with the square of the depth
	excerptLength = 100
)

// A shownBody is a body as text, json or hex.
type shownBody struct {
	Format, Text  string
	Formats       []string // those that fit this body
	Size, Omitted int      // bytes
}

// showBody uses the wanted format if it fits, and otherwise the most readable one.
func showBody(content compression.Content, wanted string) shownBody {
	body := content.Head(maxShown)
	s := shownBody{Format: "text", Formats: []string{"text", "hex"}, Size: content.Size, Omitted: content.Size - len(body)}
	var indented bytes.Buffer
	if !content.Text {
		s.Format = "hex"
	} else if s.Omitted == 0 && shallowJSON(body) && json.Indent(&indented, body, "", "  ") == nil {
		s.Format, s.Formats = "json", []string{"text", "json", "hex"}
	}
	if slices.Contains(s.Formats, wanted) {
		s.Format = wanted
	}
	switch s.Format {
	case "json":
		s.Text = indented.String()
	case "hex":
		s.Text = hex.Dump(body)
	default:
		s.Text = visible(string(body))
	}
	return s
}

func shallowJSON(body []byte) bool {
	tokens := json.NewDecoder(bytes.NewReader(body))
	tokens.UseNumber()
	for depth := 0; depth <= maxJSONDepth; {
		token, err := tokens.Token()
		if err != nil {
			return errors.Is(err, io.EOF)
		}
		switch token {
		case json.Delim('['), json.Delim('{'):
			depth++
		case json.Delim(']'), json.Delim('}'):
			depth--
		}
	}
	return false
}

// excerpt returns the start of a body for a table.
func excerpt(body []byte, compressed string) string {
	const enough = excerptLength*utf8.UTFMax + 1
	if compressed != "" {
		body = compression.Head(body, enough)
	}
	return abridge(string(body[:min(len(body), enough)]), excerptLength)
}

// keepExcerpt drops the part of a body that a list does not show.
func keepExcerpt(m *admin.Message) {
	m.Body, m.Compressed = []byte(excerpt(m.Body, m.Compressed)), ""
}
