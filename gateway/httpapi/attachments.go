package httpapi

import (
	"errors"
	"io"
	"net/http"
	"path"
	"strings"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

func attachmentRoutes() group {
	const uploaded = "outcome attachment?:Upload stored?:int resume? takes_executable?:bool"
	return group{name: "attachments", about: "Files that travel with items, results and findings.", routes: []route{
		{method: "POST", path: onBoard + "/uploads", id: "uploadAttachment", summary: "Store a file or a piece of one, so that a write can attach it",
			handler: handle(upload), answer: uploaded},
		{method: "PUT", path: onBoard + "/uploads", id: "putAttachment", summary: "Store a file as POST does, for curl -T",
			handler: handle(upload), answer: uploaded},
		{method: "GET", path: onBoard + "/attachments", id: "listAttachments", summary: "List the files of a version, or those that the job of an item gets",
			handler: handle(listAttachments), answer: "rev:int rows:[AttachmentsRow] next?"},
		{method: "GET", path: onBoard + "/download", id: "downloadAttachment", summary: "Download an attached file, or a range of it",
			handler: handle(download), cached: true},
	}, shapes: shapes{
		"Upload":         "...Attachment ticket",
		"AttachmentsRow": "ref prerequisite? attachments:[Attachment] withheld?:bool ...Mark",
	}}
}

// IsUpload tells whether the body of a request is a file, which must reach its handler unread.
func IsUpload(r *http.Request) bool {
	matches, _ := path.Match("/v1/boards/*/uploads", r.URL.EscapedPath())
	return matches && (r.Method == http.MethodPost || r.Method == http.MethodPut)
}

type uploadInput struct {
	Name   string    `query:"name" required:"true" doc:"A relative path, such as pages/1.png."`
	Size   *uint64   `query:"size" doc:"The size of the whole file, if the body is a piece. With an empty body, the node only checks that it would take the file."`
	Resume string    `query:"resume" doc:"The resume of the answer to the piece before, from any node."`
	Body   io.Reader `body:"file" doc:"The bytes, with a Content-Length. Each piece but the last has at least 64 KiB."`
}

// check refuses a request whose body would be stored as something other than the caller means.
func (in *uploadInput) check(r *http.Request) error {
	const asFile = "send the bytes alone, as curl -T FILE does"
	switch {
	case r.ContentLength < 0:
		return statusError{badRequest("Content-Length", asFile, "an upload needs to know its length in advance"), http.StatusLengthRequired}
	case strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "multipart/form-data"):
		return statusError{badRequest("Content-Type", asFile, "the body is a form"), http.StatusUnsupportedMediaType}
	case r.Header["Content-Range"] != nil:
		return badRequest("Content-Range", "send pieces with the parameters size and resume", "an upload takes no Content-Range")
	case in.Resume != "" && in.Size == nil:
		return badRequest("size", "add the size of the whole file to each piece", "resume needs a size")
	}
	return nil
}

func upload(q *request, in *uploadInput) (jsonform.Object, error) {
	if err := in.check(q.r); err != nil {
		return nil, err
	}
	length := uint64(q.r.ContentLength)
	start := &wirepb.UploadStart{Board: q.board.Name(), Incarnation: q.board.Incarnation(), Name: in.Name, Size: length, Length: length, Resume: in.Resume}
	if in.Size != nil {
		start.Size = *in.Size
	}
	onlyAsks := length == 0 && start.Size > 0 // the caller only wants to know whether the node would take the file
	var last *wirepb.UploadResponse           // the latest response with which the node has accepted the upload
	refused := q.caller.Node.(inprocess.Transfers).Upload(q.r.Context(), start, in.Body, func(r *wirepb.UploadResponse) error {
		if !r.Accepted {
			return nil
		}
		last = r
		if onlyAsks {
			return errors.New("the caller has sent no bytes")
		}
		return nil
	})
	// The callback stops an accepted upload if the caller only asks. That shows as a refusal, but is a success.
	stoppedByCallback := onlyAsks && last != nil
	switch file := last.GetAttachment(); {
	case refused != nil && !stoppedByCallback:
		return nil, refuse(refused)
	case file != nil:
		o := jsonform.Obj("outcome", "ok", "attachment", append(jsonform.Attachment(file), jsonform.Obj("ticket", file.Ticket)...))
		o.AddSet("takes_executable", last.TakesExecutable)
		return o, nil
	}
	return jsonform.Obj("outcome", "ok", "stored", last.GetStored(), "resume", last.GetResume()), nil
}

func listAttachments(q *request, in *struct {
	Ref   string `query:"ref" doc:"KEY@VERSION, KEY@failed, or a key for its newest version."`
	Item  string `query:"item" doc:"Instead of ref: list the files of this item's input, and of the results of its prerequisites."`
	After string `query:"after" doc:"The next of the previous page."`
	reading
}) (jsonform.Object, error) {
	if (in.Ref == "") == (in.Item == "") {
		return nil, badRequest("ref", "add ?ref=KEY@VERSION or ?item=KEY to the URL", "the request needs exactly one of ref and item")
	}
	page, read, err := q.board.Attachments(q.ctx, &wirepb.AttachmentsQuery{Ref: in.Ref, Item: in.Item, After: in.After}, q.readOptions(in.reading))
	o := jsonform.Obj("rev", read.Rev, "rows", jsonform.Each(page.GetRows(), jsonform.AttachmentsRow))
	o.AddSet("next", page.GetNext())
	return o, err
}

func keepFailedFiles(q *request, in *struct {
	onClaim
	Attachments jsonform.Uploads `json:"attachments" required:"true" doc:"They replace those of an earlier attempt, and stay as long as the item does."`
}) (jsonform.Object, error) {
	if len(in.Attachments) == 0 {
		return nil, badRequest("attachments", "upload the files, and list the answers here", "the request names no file")
	}
	return in.write(q, nil, func(who lease.Caller, h lease.Handle) (*boardpb.Result, error) {
		op := &boardpb.Review{Key: h.Key, Generation: h.Generation, FailedFiles: in.Attachments.Messages()}
		return q.loops.Do(q.ctx, who, h, &boardpb.Command{Op: &boardpb.Command_Review{Review: op}})
	})
}
