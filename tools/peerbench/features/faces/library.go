package faces

import (
	"context"
	"fmt"
	"os"

	"raftboard/client"
	"raftboard/client/typed"
	boardpb "raftboard/fsm/pb"
	"raftboard/tools/peerbench/features/input"
	wirepb "raftboard/transport/pb"
)

// These are the limits of one request, from docs/limits.md.
const largestPage, largestInbox, largestPost = 1000, 200, 256

// goFace uses the package typed where that has the call, and otherwise the package client.
type goFace struct {
	inProcess
	typed *typed.Board
	board *client.Board
}

func openGo(ctx context.Context, board string) (face, error) {
	if err := os.Setenv("RAFTBOARD_BOARD", board); err != nil {
		return nil, err
	}
	connected, err := typed.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return goFace{typed: connected, board: connected.Client()}, nil
}

func (f goFace) close() { _ = f.typed.Close() }

func (f goFace) tasks() map[string]task {
	return map[string]task{"set": f.set, "get": f.get, "list": f.list, "dump": f.dump, "search": f.search, "post": f.post,
		"results": f.results, "wait": f.wait, "upload": f.upload, "download": f.download, "trigger": f.trigger,
		"send": f.send, "inbox": f.inbox, "tools": f.tools}
}

func (f goFace) set(ctx context.Context, o Order) (any, error) {
	return write(o.Records, func(record input.Record) error {
		_, err := f.board.Set(ctx, o.Prefix+record.ID, Encode(record), client.SetOptions{})
		return err
	})
}

func (f goFace) get(ctx context.Context, o Order) (any, error) {
	return each(o.Keys, func(key string) (input.Record, error) {
		entry, err := typed.Get[input.Record](ctx, f.typed, key)
		return entry.Value, err
	})
}

func (f goFace) list(ctx context.Context, o Order) (any, error) {
	var keys []string
	for after := ""; ; {
		page, _, err := f.board.List(ctx, o.pattern(), largestPage, after, client.ReadOptions{})
		for _, item := range page.GetItems() {
			keys = append(keys, item.Key)
		}
		if after = page.GetNext(); after == "" {
			return keys, err
		}
	}
}

func (f goFace) dump(ctx context.Context, o Order) (any, error) {
	values, err := Values(ctx, f.board, o.pattern())
	if err != nil {
		return nil, err
	}
	return each(values, decodeRecord)
}

// Values reads the values of a pattern.
func Values(ctx context.Context, board *client.Board, pattern string) (values [][]byte, _ error) {
	for after := ""; ; {
		page, _, err := board.Dump(ctx, pattern, largestPage, after, client.ReadOptions{})
		for _, entry := range page.GetEntries() {
			values = append(values, entry.Value)
		}
		if after = page.GetNext(); after == "" {
			return values, err
		}
	}
}

func (f goFace) search(ctx context.Context, o Order) (any, error) {
	return each(o.Texts, func(question string) (string, error) {
		hits, err := typed.Search(ctx, f.typed, question, typed.SearchOptions{})
		if len(hits) == 0 {
			return "", err
		}
		return hits[0].Key, err
	})
}

func typedItems(o Order) (items []typed.Item[input.Record]) {
	for _, record := range o.Records {
		items = append(items, typed.Item[input.Record]{Key: o.Prefix + record.ID, Input: record})
	}
	return items
}

func (f goFace) post(ctx context.Context, o Order) (any, error) {
	return nil, typed.PostAll(ctx, f.typed, typedItems(o))
}

func (f goFace) results(ctx context.Context, o Order) (any, error) {
	var records []input.Record
	for result, err := range typed.Results[input.Record](ctx, f.typed, o.pattern()) {
		if err != nil {
			return nil, err
		}
		records = append(records, result.Value)
	}
	return records, nil
}

func (f goFace) wait(ctx context.Context, o Order) (any, error) {
	var records []input.Record
	parent := func(ctx context.Context, job *typed.Job[any]) (int, error) {
		keys, err := typed.PostChildren(ctx, f.typed, typedItems(o))
		if err != nil {
			return 0, err
		}
		waited, err := typed.WaitFor[input.Record](ctx, job, "children", keys, typed.WaitOptions{})
		for _, child := range waited.Done {
			records = append(records, child.Value)
		}
		return len(records), err
	}
	err := typed.Work(ctx, f.typed, typed.WorkOptions{Pattern: o.Key, UntilEmpty: true}, parent)
	return records, err
}

func (f goFace) upload(ctx context.Context, o Order) (any, error) {
	return nil, PostFiles(ctx, f.board, o.Key, o.Path)
}

// PostFiles posts an item with the files below dir.
func PostFiles(ctx context.Context, board *client.Board, key, dir string) error {
	files, err := board.UploadDir(ctx, dir, client.TransferOptions{})
	if err == nil {
		_, err = board.PostAll(ctx, []*boardpb.Item{{Key: key, Value: []byte("null"), Attachments: files}}, client.PostAllOptions{})
	}
	return err
}

func (f goFace) download(ctx context.Context, o Order) (any, error) {
	listed, _, err := f.board.Attachments(ctx, &wirepb.AttachmentsQuery{Ref: o.Key}, client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	row := listed.Rows[0]
	return nil, f.board.DownloadAll(ctx, row.Ref, row.Attachments, o.Path, "", client.TransferOptions{})
}

func (f goFace) trigger(ctx context.Context, o Order) (any, error) {
	if _, err := f.board.AddTrigger(ctx, &boardpb.TriggerAdd{Name: o.Key, On: o.On, Post: o.Prefix, Existing: true}); err != nil {
		return nil, err
	}
	if _, err := f.board.WaitForQueue(ctx, o.pattern()); err != nil {
		return nil, err
	}
	return f.results(ctx, o)
}

func (f goFace) send(ctx context.Context, o Order) (any, error) {
	return write(o.Texts, func(text string) error {
		_, err := f.board.Send(ctx, client.Letter{To: []string{o.Key}, Text: text})
		return err
	})
}

func (f goFace) inbox(ctx context.Context, _ Order) (any, error) { return ReadInbox(ctx, f.board) }

// ReadInbox reads the texts of the unread messages, and marks each page as read.
func ReadInbox(ctx context.Context, board *client.Board) (texts []string, _ error) {
	for {
		page, _, err := board.Inbox(ctx, client.InboxOptions{Limit: largestInbox})
		if err != nil || len(page.Rows) == 0 {
			return texts, err
		}
		for _, row := range page.Rows {
			texts = append(texts, row.Message.Content)
		}
		_, err = board.MarkPageRead(ctx, page, page.Rows[len(page.Rows)-1].Message.Sequence)
		if err != nil || page.More == 0 {
			return texts, err
		}
	}
}

func (f goFace) tools(ctx context.Context, o Order) (any, error) {
	return each(o.Calls, func(call Call) (string, error) {
		if call.Name == "bb_view" { // Go has a method in place of this tool.
			view, _, err := f.board.View(ctx, &wirepb.ViewQuery{Subscribe: []string{"**"}, About: fmt.Sprint(call.Arguments["about"])}, client.ReadOptions{})
			return view.GetText(), err
		}
		observed, err := f.board.UseTool(ctx, call.Name, Encode(call.Arguments))
		if err != nil {
			return "", fmt.Errorf("%s: %w", call.Name, err)
		}
		return observed.Text, nil
	})
}
