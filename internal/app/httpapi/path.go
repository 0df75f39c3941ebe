package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// servePath is mux.ServeHTTP for paths that hold any name.
func servePath(mux *http.ServeMux, w http.ResponseWriter, r *http.Request) {
	if r.URL.RawPath == "" && !strings.Contains(r.URL.Path, "/.") {
		mux.ServeHTTP(w, r)
		return
	}
	parts := pathParts(r.URL)
	handler, pattern := match(mux, r.Method, parts)
	for i, part := range strings.SplitN(pattern, "/", len(parts)) {
		if strings.HasPrefix(part, "{") {
			r.SetPathValue(strings.Trim(part, "{}"), parts[i])
		}
	}
	handler.ServeHTTP(w, r)
}

// pathParts splits a path as it was sent. EscapedPath alone forgets each %2F beside a sign that is not escaped, such as |.
func pathParts(u *url.URL) []string {
	parts := strings.Split(cmp.Or(u.RawPath, u.EscapedPath()), "/")
	for i, part := range parts {
		parts[i], _ = url.PathUnescape(part) // the server has refused a bad escape
	}
	return parts
}

// match hides from the mux the names that it would take for steps of the path.
func match(mux *http.ServeMux, method string, parts []string) (_ http.Handler, pattern string) {
	plain := make([]string, len(parts))
	for i, part := range parts {
		if part == "." || part == ".." || strings.Contains(part, "/") {
			part = "-"
		}
		plain[i] = part
	}
	return mux.Handler(&http.Request{Method: method, URL: &url.URL{Path: strings.Join(plain, "/")}})
}
