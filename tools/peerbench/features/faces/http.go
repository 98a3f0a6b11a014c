package faces

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"raftboard/tools/peerbench/features/input"
)

type object = map[string]any

// httpFace sends one request at a time over one connection, as a short program in any language would.
type httpFace struct {
	inProcess
	base string
}

func openHTTP(_ context.Context, board string) (face, error) {
	return httpFace{base: os.Getenv("RAFTBOARD_URL") + "/v1/boards/" + board + "/"}, nil
}

func (httpFace) close() {}

func (f httpFace) tasks() map[string]task {
	return map[string]task{"set": f.set, "get": f.get, "list": f.list, "dump": f.dump, "search": f.search, "post": f.post,
		"results": f.results, "wait": f.wait, "upload": f.upload, "download": f.download, "trigger": f.trigger,
		"send": f.send, "inbox": f.inbox, "tools": f.tools}
}

// transfer sends a request, and copies the body of a successful response.
func (f httpFace) transfer(ctx context.Context, method, route string, body io.Reader, size int64, to io.Writer) error {
	request, err := http.NewRequestWithContext(ctx, method, f.base+route, body)
	if err != nil {
		return err
	}
	request.ContentLength = size
	request.Header.Set("Raftboard-As", os.Getenv("RAFTBOARD_AS"))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode >= http.StatusMultipleChoices {
		refusal, _ := io.ReadAll(response.Body)
		return fmt.Errorf("%s %s: %s", method, route, refusal)
	}
	_, err = io.Copy(to, response.Body)
	return err
}

// response has the members that the tasks read, from all routes.
type response struct {
	Next, Lease, Text string
	Suspended         bool
	More              int
	Value             input.Record
	Attachment        json.RawMessage
	Keys, Hits        []row
	Results, Items    []row
	Messages          []row
	Rows              []struct {
		Ref         string
		Attachments []struct{ Name string }
	}
}

type row struct {
	Key, Text     string
	Message       int
	Value, Result input.Record
}

func (f httpFace) exchange(ctx context.Context, method, route string, body io.Reader, size int64) (r response, err error) {
	var text bytes.Buffer
	if err = f.transfer(ctx, method, route, body, size, &text); err == nil {
		err = json.Unmarshal(text.Bytes(), &r)
	}
	return r, err
}

func (f httpFace) read(ctx context.Context, route string) (response, error) {
	return f.exchange(ctx, http.MethodGet, route, nil, 0)
}

func (f httpFace) write(ctx context.Context, method, route string, body any) (response, error) {
	text := Encode(body)
	return f.exchange(ctx, method, route, bytes.NewReader(text), int64(len(text)))
}

// command posts a body, for a response that says nothing but that it has succeeded.
func (f httpFace) command(ctx context.Context, route string, body any) error {
	text := Encode(body)
	return f.transfer(ctx, http.MethodPost, route, bytes.NewReader(text), int64(len(text)), io.Discard)
}

// readOn collects the rows of a first page and of those after it.
func (f httpFace) readOn(ctx context.Context, page response, route string) (rows []row, err error) {
	for {
		rows = append(rows, slices.Concat(page.Keys, page.Results, page.Items)...)
		if page.Next == "" {
			return rows, nil
		}
		if page, err = f.read(ctx, route+"&after="+url.QueryEscape(page.Next)); err != nil {
			return nil, err
		}
	}
}

// readAll lists a pattern. Only the first request gets the further parameters.
func readAll[T any](ctx context.Context, f httpFace, route, further string, pick func(row) (T, error)) ([]T, error) {
	route = fmt.Sprint(route, "&limit=", largestPage)
	first, err := f.read(ctx, route+further)
	if err != nil {
		return nil, err
	}
	rows, err := f.readOn(ctx, first, route)
	if err != nil {
		return nil, err
	}
	return each(rows, pick)
}

func resultOf(r row) (input.Record, error) { return r.Result, nil }

func (f httpFace) set(ctx context.Context, o Order) (any, error) {
	return write(o.Records, func(record input.Record) error {
		_, err := f.write(ctx, http.MethodPut, "keys/"+o.Prefix+record.ID, record)
		return err
	})
}

func (f httpFace) get(ctx context.Context, o Order) (any, error) {
	return each(o.Keys, func(key string) (input.Record, error) {
		entry, err := f.read(ctx, "keys/"+key)
		return entry.Value, err
	})
}

func (f httpFace) list(ctx context.Context, o Order) (any, error) {
	return readAll(ctx, f, "keys?pattern="+o.pattern(), "", func(r row) (string, error) { return r.Key, nil })
}

func (f httpFace) dump(ctx context.Context, o Order) (any, error) {
	return readAll(ctx, f, "keys?values&pattern="+o.pattern(), "", func(r row) (input.Record, error) { return r.Value, nil })
}

func (f httpFace) search(ctx context.Context, o Order) (any, error) {
	return each(o.Texts, func(question string) (string, error) {
		found, err := f.read(ctx, "find?text="+url.QueryEscape(question))
		if len(found.Hits) == 0 {
			return "", err
		}
		return found.Hits[0].Key, err
	})
}

func (f httpFace) postParts(ctx context.Context, o Order, route string, areChildren bool) (any, error) {
	return write(slices.Collect(slices.Chunk(o.Records, largestPost)), func(part []input.Record) error {
		var items []object
		for _, record := range part {
			items = append(items, object{"key": o.Prefix + record.ID, "value": record})
		}
		return f.command(ctx, route, object{"items": items, "child": areChildren})
	})
}

func (f httpFace) post(ctx context.Context, o Order) (any, error) {
	return f.postParts(ctx, o, "items", false)
}

func (f httpFace) results(ctx context.Context, o Order) (any, error) {
	return readAll(ctx, f, "results?pattern="+o.pattern(), "", resultOf)
}

func (f httpFace) wait(ctx context.Context, o Order) (any, error) {
	keys, _ := each(o.Records, func(record input.Record) (string, error) { return o.Prefix + record.ID, nil })
	for {
		claim, err := f.write(ctx, http.MethodPost, "claims", object{"key": o.Key, "ttl_ms": 60_000, "wait_ms": 60_000})
		if err != nil {
			return nil, err
		}
		held := "claims/" + claim.Lease
		if _, err := f.postParts(ctx, o, "items?lease="+claim.Lease, true); err != nil {
			return nil, err
		}
		first, err := f.write(ctx, http.MethodPost, held+"/wait", object{"name": "children", "keys": keys})
		if err != nil {
			return nil, err
		}
		if first.Suspended {
			continue
		}
		rows, err := f.readOn(ctx, first, held+"/wait?name=children")
		if err != nil {
			return nil, err
		}
		records, _ := each(rows, resultOf)
		return records, f.command(ctx, held+"/complete", object{"result": len(records)})
	}
}

func (f httpFace) upload(ctx context.Context, o Order) (any, error) {
	var attachments []json.RawMessage
	dir := os.DirFS(o.Path)
	err := fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		file, err := dir.Open(name) // the request closes it
		if err != nil {
			return err
		}
		uploaded, err := f.exchange(ctx, http.MethodPut, "uploads?name="+url.QueryEscape(name), file, info.Size())
		attachments = append(attachments, uploaded.Attachment)
		return err
	})
	if err != nil {
		return nil, err
	}
	return nil, f.command(ctx, "items", object{"key": o.Key, "value": nil, "attachments": attachments})
}

func (f httpFace) download(ctx context.Context, o Order) (any, error) {
	listed, err := f.read(ctx, "attachments?ref="+o.Key)
	if err != nil {
		return nil, err
	}
	version := listed.Rows[0]
	return write(version.Attachments, func(attached struct{ Name string }) error {
		path := filepath.Join(o.Path, attached.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		file, err := os.Create(path)
		if err != nil {
			return err
		}
		route := "download?" + url.Values{"ref": {version.Ref}, "name": {attached.Name}}.Encode()
		return errors.Join(f.transfer(ctx, http.MethodGet, route, nil, 0, file), file.Close())
	})
}

func (f httpFace) trigger(ctx context.Context, o Order) (any, error) {
	if err := f.command(ctx, "triggers", object{"name": o.Key, "on": o.On, "post": o.Prefix, "existing": true}); err != nil {
		return nil, err
	}
	return readAll(ctx, f, "results?pattern="+o.pattern(), "&wait_ms=60000", resultOf)
}

func (f httpFace) send(ctx context.Context, o Order) (any, error) {
	return write(o.Texts, func(text string) error { return f.command(ctx, "inbox", object{"to": o.Key, "text": text}) })
}

func (f httpFace) inbox(ctx context.Context, _ Order) (any, error) {
	var texts []string
	for {
		page, err := f.read(ctx, fmt.Sprint("inbox?limit=", largestInbox))
		if err != nil || len(page.Messages) == 0 {
			return texts, err
		}
		for _, message := range page.Messages {
			texts = append(texts, message.Text)
		}
		err = f.command(ctx, "inbox/read", object{"through": page.Messages[len(page.Messages)-1].Message})
		if err != nil || page.More == 0 {
			return texts, err
		}
	}
}

func (f httpFace) tools(ctx context.Context, o Order) (any, error) {
	return each(o.Calls, func(call Call) (string, error) {
		observed, err := f.write(ctx, http.MethodPost, "tools/"+call.Name, call.Arguments)
		return observed.Text, err
	})
}
