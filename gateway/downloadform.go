package gateway

import (
	"net/http"
	"path"
)

// downloadFromForm turns a form that is posted to the route of downloads into a GET with the form's token (RFC 6750, 2.2).
// A browser streams a file to the disk only when it navigates. A navigation has no header for a
// token, and its URL ends up in logs.
// Any other request is returned as it is.
func downloadFromForm(r *http.Request) *http.Request {
	if r.Method != http.MethodPost || r.ContentLength <= 0 || r.ContentLength > smallBodyBytes {
		return r
	}
	if download, _ := path.Match("/v1/boards/*/download", r.URL.EscapedPath()); !download {
		return r
	}
	get := r.Clone(r.Context())
	if get.ParseForm() != nil || !get.PostForm.Has("access_token") {
		get.Body, get.ContentLength = http.NoBody, 0 // the router refuses the method
		return get
	}
	if token := get.PostForm.Get("access_token"); token != "" {
		get.Header.Set("Authorization", "Bearer "+token)
	}
	get.Method, get.Body, get.ContentLength = http.MethodGet, http.NoBody, 0
	return get
}
