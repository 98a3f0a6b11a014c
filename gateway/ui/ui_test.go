package ui

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestServeAnswersOnlyForTheDashboard(t *testing.T) {
	for _, c := range []struct {
		method, path, accept string
		status               int // 0: left to the API
		header, contains     string
	}{
		{"GET", "/", "text/html,*/*", 302, "Location", "ui/"},
		{"GET", "/", "*/*", 0, "Vary", "Accept"},
		{"GET", "/ui", "", 302, "Location", "ui/"},
		{"GET", "/ui/", "", 200, "Content-Security-Policy", "default-src 'none'"},
		{"HEAD", "/ui/app.js", "", 200, "Content-Type", "text/javascript"},
		{"GET", "/ui/screens", "", 404, "", ""},
		{"GET", "/ui/../v1/boards", "", 404, "", ""},
		{"POST", "/ui/", "", 0, "", ""},
		{"GET", "/v1/boards", "text/html", 0, "", ""},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(c.method, c.path, nil)
		r.Header.Set("Accept", c.accept)
		if !Serve(w, r) {
			w.Code = 0
		}
		if w.Code != c.status || !strings.Contains(w.Header().Get(c.header), c.contains) {
			t.Errorf("%+v: got %d with %v", c, w.Code, w.Header())
		}
	}
}
