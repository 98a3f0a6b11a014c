package ui

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed static
var files embed.FS

// policy allows only the node's own files and API. Trusted types make the browser refuse to parse any
// string as HTML, so even a mistake in the page cannot turn an agent's text into markup.
// Forms may post to the node, because the page downloads an attachment by submitting one.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// mediaTypes is a constant: the content type of each file extension. Package mime would take these from the
// operating system, which may have them wrong.
var mediaTypes = map[string]string{".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}

// Serve answers a request for the dashboard, and sends a browser there from /. It reports whether it answered.
func Serve(w http.ResponseWriter, r *http.Request) bool {
	if r.Method != http.MethodGet && r.Method != http.MethodHead || r.ContentLength != 0 {
		return false
	}
	h := w.Header()
	if r.URL.Path == "/" {
		h.Set("Vary", "Accept")
	}
	if r.URL.Path == "/ui" || r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html") {
		h.Set("Location", "ui/") // relative, since a proxy may serve the node under a prefix
		w.WriteHeader(http.StatusFound)
		return true
	}
	name, ok := strings.CutPrefix(r.URL.Path, "/ui/")
	if !ok {
		return false
	}
	name = cmp.Or(name, "index.html")
	content, err := files.ReadFile("static/" + name)
	if err != nil {
		http.Error(w, "The dashboard has no such file. It starts at /ui/.", http.StatusNotFound)
		return true
	}
	h.Set("Content-Security-Policy", policy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Content-Type", cmp.Or(mediaTypes[path.Ext(name)], "text/plain")+"; charset=utf-8")
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", fmt.Sprintf(`"%.12x"`, sha256.Sum256(content)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	return true
}
