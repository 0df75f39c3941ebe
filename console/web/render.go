package web

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"hash/crc32"
	"html/template"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/model/diskuse"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

//go:embed templates assets
var files embed.FS

// A renderer holds parsed templates whose functions refer to its current request.
type renderer struct {
	*request
	templates *template.Template
}

var renderers = sync.Pool{New: func() any {
	x := new(renderer)
	x.templates = template.Must(template.New("").Funcs(template.FuncMap{
		"page":     func() *request { return x.request },
		"t":        func(text any, args ...any) string { return x.T(fmt.Sprint(text), args...) },
		"server":   func(text string) string { return x.Server(text) },
		"advice":   func(text string) template.HTML { return x.Advice(text) },
		"runbook":  func(url string) string { return runbookIn(x.Language, url) },
		"time":     func(ms int64) string { return x.Format(ms, time.DateTime) },
		"exact":    func(ms int64) string { return x.Format(ms, time.DateTime+".000") },
		"relative": func(ms int64) string { return x.Relative(ms - x.NowMs) },
		"duration": func(ms int64) string { return x.Duration(ms) },
		"list":     func(items ...string) []string { return items },
		"few":      func(names []string) []string { return names[:min(len(names), cellSize)] },
		"others":   func(names []string) int { return max(0, len(names)-cellSize) },
		"question": func() string { return x.T(acts[x.Name].question) },
		"number":   locale.Number,
		"rate":     locale.Rate,
		"size":     diskuse.Bytes,
		"link":     link,
		"abridge":  abridge,
		"excerpt":  excerpt,
		"member":   operations.TextOf,
	}).ParseFS(files, "templates/*.html"))
	return x
}}

func (r *request) render(name string, data any) {
	x := renderers.Get().(*renderer)
	x.request = r
	var page strings.Builder
	err := errors.Join(
		x.templates.ExecuteTemplate(&page, "top", r),
		x.templates.ExecuteTemplate(&page, name+".html", data),
		x.templates.ExecuteTemplate(&page, "bottom", r),
	)
	x.request = nil
	renderers.Put(x)
	if err != nil {
		r.opts.Log.WithError(err).Error("console page failed")
		http.Error(r.w, "cannot render the page: see the server's log", http.StatusInternalServerError)
		return
	}
	r.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if r.Problem != nil {
		r.w.WriteHeader(r.Problem.Status)
	}
	// Escaping the whole page means that no template can forget it.
	_, _ = io.WriteString(r.w, visible(page.String())) // fails only if the client left
}

// visible escapes control and invisible characters, except line feeds and tabs.
func visible(text string) string {
	var b strings.Builder
	for {
		i := strings.IndexAny(text, "\n\t")
		if i < 0 {
			return b.String() + plaintext.Line(text)
		}
		b.WriteString(plaintext.Line(text[:i]))
		b.WriteByte(text[i])
		text = text[i+1:]
	}
}

// abridge cuts a text after n characters.
func abridge(text string, n int) string {
	for i := range text {
		n--
		if n < 0 {
			return text[:i] + "…"
		}
	}
	return text
}

func serveAsset(w http.ResponseWriter, r *http.Request) {
	content, err := files.ReadFile(strings.TrimPrefix(r.URL.Path, "/"))
	if err != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, crc32.ChecksumIEEE(content)))
	http.ServeContent(w, r, r.URL.Path, time.Time{}, bytes.NewReader(content))
}
