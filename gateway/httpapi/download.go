package httpapi

import (
	"fmt"
	"maps"
	"mime"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

type downloadInput struct {
	Ref         string `query:"ref" required:"true" doc:"KEY@VERSION, KEY@failed, or a key for its newest version."`
	Name        string `query:"name" required:"true" doc:"The name of one of its files."`
	Range       string `header:"Range" doc:"One range, such as bytes=1000-. After a response that broke off, it gives the rest or the reason."`
	IfRange     string `header:"If-Range" doc:"Send the whole file unless it has this ETag."`
	IfMatch     string `header:"If-Match" doc:"Answer 412 unless the file has one of these ETags."`
	IfNoneMatch string `header:"If-None-Match" doc:"Answer 304 if the file has one of these ETags."`
}

// download answers with a file, or a range of it. It does without http.ServeContent, which sends
// its status before it knows that the file can be read.
func download(q *request, in *downloadInput) (jsonform.Object, error) {
	ref, file, err := in.find(q)
	if err != nil {
		return nil, err
	}
	tag, size := `"`+file.Sha256+`"`, int64(file.Size)
	listed := func(tags string) bool { return tags == "*" || strings.Contains(tags, tag) }
	w := &fileWriter{q: q, status: http.StatusOK, header: fileHeader(ref, file.Name, tag)}
	from, to, partial := parseRange(in.Range, size)
	switch {
	case in.IfMatch != "" && !listed(in.IfMatch):
		return nil, statusError{badRequest("If-Match", "download it from its start", "the file has the ETag %s", tag), http.StatusPreconditionFailed}
	case listed(in.IfNoneMatch):
		w.status = http.StatusNotModified
	// Send the whole file if the caller asks for no range, or for a range of a file with another ETag.
	case !partial || in.IfRange != "" && in.IfRange != tag:
		from, to = 0, size
	case from >= to:
		q.w.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", size))
		return nil, statusError{badRequest("Range", "ask for bytes before its end", "the file has %d bytes", size), http.StatusRequestedRangeNotSatisfiable}
	default:
		w.status = http.StatusPartialContent
		w.header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, to-1, size))
	}
	if w.status != http.StatusNotModified {
		w.header.Set("Content-Length", strconv.FormatInt(to-from, 10))
	}
	switch {
	case q.r.Method == http.MethodHead || w.status == http.StatusNotModified: // these answers have no body
	case to-from == size:
		_, err = q.board.Download(q.ctx, ref, file.Name, w, client.TransferOptions{})
	default:
		_, err = q.board.DownloadRange(q.ctx, ref, file.Name, from, to-from, w)
	}
	if err != nil && w.begun {
		panic(http.ErrAbortHandler) // the only way to say that the file is not whole
	} else if err != nil {
		return nil, err
	}
	w.begin()
	return nil, errAnswered
}

func (in *downloadInput) find(q *request) (ref string, _ *boardpb.Attachment, _ error) {
	answer, _, err := q.board.Attachments(q.ctx, &wirepb.AttachmentsQuery{Ref: in.Ref}, client.ReadOptions{})
	if err != nil {
		return "", nil, err
	}
	row := answer.Rows[0]
	i := slices.IndexFunc(row.Attachments, func(f *boardpb.Attachment) bool { return f.Name == in.Name })
	if i < 0 {
		return "", nil, refuse(&boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "name",
			Message: fmt.Sprintf("%s has no file %.512q", row.Ref, in.Name), Hint: "GET /attachments?ref=" + row.Ref + " lists its files"})
	}
	q.setMark(row.Mark)
	return row.Ref, row.Attachments[i], nil
}

// fileHeader keeps a browser from running a file as a page of this node, and a proxy from storing or changing it.
func fileHeader(ref, name, tag string) http.Header {
	return http.Header{
		"Content-Type":            {mediaFile},
		"Content-Disposition":     {mime.FormatMediaType("attachment", map[string]string{"filename": path.Base(name)})},
		"Content-Security-Policy": {"default-src 'none'; sandbox"},
		"Cache-Control":           {"no-store, no-transform"},
		"X-Accel-Buffering":       {"no"},
		"Accept-Ranges":           {"bytes"},
		"Etag":                    {tag},
		headerRef:                 {ref},
	}
}

// parseRange returns the half-open range [from, to) that a Range header asks for. As RFC 9110
// allows, it ignores several ranges, a malformed one, and any range of an empty file.
func parseRange(header string, size int64) (from, to int64, partial bool) {
	span, inBytes := strings.CutPrefix(header, "bytes=")
	left, right, dash := strings.Cut(span, "-")
	first, firstErr := strconv.ParseUint(left, 10, 63)
	last, lastErr := strconv.ParseUint(right, 10, 63)
	switch {
	case !inBytes || !dash || size == 0:
	case left == "" && lastErr == nil:
		return max(0, size-int64(last)), size, true
	case firstErr == nil && right == "":
		return int64(first), size, true
	case firstErr == nil && lastErr == nil && first <= last:
		return int64(first), min(int64(last), size-1) + 1, true
	}
	return 0, size, false
}

// fileWriter holds the status back until the first byte, so that an earlier failure can still get an error status.
type fileWriter struct {
	q      *request
	status int
	header http.Header
	begun  bool
}

func (w *fileWriter) begin() {
	if !w.begun {
		w.begun = true
		w.q.setHeaders()
		maps.Copy(w.q.w.Header(), w.header)
		w.q.w.WriteHeader(w.status)
	}
}

// Write flushes each piece. That way no write deadline runs while we wait for a slow attachment store,
// and if the download is aborted, the caller has all the bytes that were written before.
func (w *fileWriter) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	w.begin()
	n, err := w.q.w.Write(p)
	if err == nil {
		err = http.NewResponseController(w.q.w).Flush()
	}
	return n, err
}
