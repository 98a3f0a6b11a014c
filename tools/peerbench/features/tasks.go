package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"raftboard/client"
	"raftboard/tools/peerbench/features/faces"
	"raftboard/tools/peerbench/features/input"
	wirepb "raftboard/transport/pb"
)

// task is something that a user does with a feature.
type task struct {
	feature      string
	title        string // with a place for the size
	small, large int
	// prepare fills the board of a row, and returns what makes its turns.
	prepare func(context.Context, *stage) (turns, error)
}

// turns makes a turn for a face, whose client acts under the name of that face. No two turns of a row have the same name.
type turns func(face, name string) turn

// turn is an order for a client, and the check of what it has done.
type turn struct {
	order  faces.Order
	before func() error // runs once the client has accepted the order, and is not timed
	check  func(answer []byte) error
}

// repeats is how often a task makes a call that takes one value, question or message.
const repeats = 5

func tasks() []task {
	return []task{
		{"keys", "set 5 values of %d records", 2, 600, setValues},
		{"keys", "get 5 values of %d records", 2, 600, getValues},
		{"keys", "list %d keys", 100, 5000, listKeys},
		{"keys", "dump %d keys", 100, 5000, dumpKeys},
		{"search", "5 questions on %d records", 100, 5000, search},
		{"post", "post %d items", 100, 3000, postItems},
		{"results", "read %d results", 100, 2000, readResults},
		{"waits", "wait for %d children", 20, 1000, awaitChildren},
		{"attachments", "upload %d small files", 5, 200, smallFiles(upload)},
		{"attachments", "download %d small files", 5, 200, smallFiles(download)},
		{"attachments", "upload a file of %d MB", 1, 24, oneFile(upload)},
		{"attachments", "download a file of %d MB", 1, 24, oneFile(download)},
		{"triggers", "trigger %d items", 20, 1000, triggerItems},
		{"messages", "send 5 messages of %d bytes", 200, 50_000, sendMessages},
		{"messages", "read %d messages", 10, 400, readMessages},
		{"tools", "4 tools on %d records", 100, 5000, callTools},
	}
}

// always is for a task that only reads, so that all its turns are alike.
func always(order faces.Order, check func([]byte) error) turns {
	return func(_, _ string) turn { return turn{order: order, check: check} }
}

// writing is for a task that writes the records below a new prefix in each turn.
func (s *stage) writing(ctx context.Context, task, namespace string, records []input.Record) turns {
	return func(_, name string) turn {
		order := faces.Order{Task: task, Prefix: namespace + name + "/", Records: records}
		return turn{order: order, check: func([]byte) error {
			values, err := faces.Values(ctx, s.board, order.Prefix+"*")
			return errors.Join(err, sameRecords(values, records))
		}}
	}
}

func setValues(ctx context.Context, s *stage) (turns, error) {
	return s.writing(ctx, "set", "notes/", s.source.Records(repeats, s.size-1)), nil
}

func getValues(ctx context.Context, s *stage) (turns, error) {
	records := s.source.Records(repeats, s.size-1)
	return always(faces.Order{Task: "get", Keys: keysOf(storedPrefix, records)}, hasRecords(records)), s.store(ctx, records)
}

func listKeys(ctx context.Context, s *stage) (turns, error) {
	records := s.source.Records(s.size, 0)
	return always(faces.Order{Task: "list", Prefix: storedPrefix}, hasTexts(keysOf(storedPrefix, records))), s.store(ctx, records)
}

func dumpKeys(ctx context.Context, s *stage) (turns, error) {
	records := s.source.Records(s.size, 0)
	return always(faces.Order{Task: "dump", Prefix: storedPrefix}, hasRecords(records)), s.store(ctx, records)
}

// storeIndexed stores records, and searches once, so that no turn pays for building the index.
func (s *stage) storeIndexed(ctx context.Context) ([]input.Record, error) {
	records := s.source.Records(s.size, 0)
	if err := s.store(ctx, records); err != nil {
		return nil, err
	}
	_, _, err := s.board.Find(ctx, &wirepb.FindQuery{Text: records[0].Name}, client.ReadOptions{})
	return records, err
}

func search(ctx context.Context, s *stage) (turns, error) {
	records, err := s.storeIndexed(ctx)
	if err != nil {
		return nil, err
	}
	sought := records[:repeats]
	order := faces.Order{Task: "search"}
	for _, record := range sought {
		order.Texts = append(order.Texts, input.Question(record))
	}
	return always(order, hasTexts(keysOf(storedPrefix, sought))), nil
}

func callTools(ctx context.Context, s *stage) (turns, error) {
	records, err := s.storeIndexed(ctx)
	if err != nil {
		return nil, err
	}
	sought := records[0]
	key, question := storedPrefix+sought.ID, input.Question(sought)
	order := faces.Order{Task: "tools", Calls: []faces.Call{
		{Name: "bb_list", Arguments: map[string]any{"prefix": "notes"}},
		{Name: "bb_search", Arguments: map[string]any{"query": question}},
		{Name: "bb_view", Arguments: map[string]any{"about": question}},
		{Name: "bb_read", Arguments: map[string]any{"key": key}},
	}}
	return always(order, eachMentions(len(order.Calls), key+"@1")), nil
}

func postItems(ctx context.Context, s *stage) (turns, error) {
	return s.writing(ctx, "post", "claims/", s.source.Records(s.size, 0)), nil
}

func readResults(ctx context.Context, s *stage) (turns, error) {
	records := s.source.Records(s.size, 0)
	err := s.post(ctx, echoedPrefix, records)
	if err == nil {
		err = s.echo(ctx, client.WorkOptions{Pattern: echoedPrefix + "*", UntilEmpty: true})
	}
	return always(faces.Order{Task: "results", Prefix: echoedPrefix}, hasRecords(records)), err
}

func awaitChildren(ctx context.Context, s *stage) (turns, error) {
	records := s.source.Records(s.size, 0)
	s.keepEchoing(ctx)
	return func(_, name string) turn {
		const parents = "claims/parents/"
		return turn{
			order:  faces.Order{Task: "wait", Key: parents + name, Prefix: echoedPrefix + name + "/", Records: records},
			before: func() error { return s.post(ctx, parents, []input.Record{{ID: name}}) },
			check:  hasRecords(records),
		}
	}, nil
}

func triggerItems(ctx context.Context, s *stage) (turns, error) {
	records := s.source.Records(s.size, 0)
	s.keepEchoing(ctx)
	return func(_, name string) turn {
		order := faces.Order{Task: "trigger", Key: name, On: storedPrefix + "*", Prefix: echoedPrefix + name + "/"}
		return turn{order: order, check: hasRecords(records)}
	}, s.store(ctx, records)
}

// transfer prepares a row that moves so many files of at most that size.
type transfer func(ctx context.Context, s *stage, files, bytes int) (turns, error)

func smallFiles(prepare transfer) func(context.Context, *stage) (turns, error) {
	return func(ctx context.Context, s *stage) (turns, error) { return prepare(ctx, s, s.size, 8000) }
}

func oneFile(prepare transfer) func(context.Context, *stage) (turns, error) {
	return func(ctx context.Context, s *stage) (turns, error) { return prepare(ctx, s, 1, s.size*1e6) }
}

// upload gives each turn new content, because a node stores equal content only once.
func upload(ctx context.Context, s *stage, files, bytes int) (turns, error) {
	return func(_, name string) turn {
		order := faces.Order{Task: "upload", Key: "claims/" + name, Path: filepath.Join(s.dir, name)}
		check := func([]byte) error {
			listed, _, err := s.board.Attachments(ctx, &wirepb.AttachmentsQuery{Ref: order.Key}, client.ReadOptions{})
			if err != nil {
				return err
			}
			return errors.Join(hasFiles(order.Path, listed.Rows[0].Attachments), os.RemoveAll(order.Path))
		}
		return turn{order, func() error { return s.source.Files(order.Path, files, bytes) }, check}
	}, nil
}

func download(ctx context.Context, s *stage, files, bytes int) (turns, error) {
	const key = "claims/files"
	originals := filepath.Join(s.dir, "originals")
	if err := s.source.Files(originals, files, bytes); err != nil {
		return nil, err
	}
	if err := faces.PostFiles(ctx, s.board, key, originals); err != nil {
		return nil, err
	}
	listed, _, err := s.board.Attachments(ctx, &wirepb.AttachmentsQuery{Ref: key}, client.ReadOptions{})
	return func(_, name string) turn {
		order := faces.Order{Task: "download", Key: key, Path: filepath.Join(s.dir, name)}
		return turn{order: order, check: func([]byte) error {
			return errors.Join(hasFiles(order.Path, listed.Rows[0].Attachments), os.RemoveAll(order.Path))
		}}
	}, err
}

func (s *stage) texts(count, bytes int) (texts []string) {
	for range count {
		texts = append(texts, s.source.Text(bytes))
	}
	return texts
}

// asReceived returns the texts as they arrive in that inbox.
func asReceived(sent []string, by string) (received []string) {
	for _, text := range sent {
		received = append(received, "@"+by+" "+text)
	}
	return received
}

func sendMessages(ctx context.Context, s *stage) (turns, error) {
	// The author's session makes it present on the board, or the clients would warn that nobody has that name.
	if _, err := s.board.OpenLoop(ctx, client.LoopOptions{}); err != nil {
		return nil, err
	}
	sent := s.texts(repeats, s.size)
	return always(faces.Order{Task: "send", Key: author, Texts: sent}, func([]byte) error {
		texts, err := faces.ReadInbox(ctx, s.board)
		return errors.Join(err, sameTexts(texts, asReceived(sent, author)))
	}), nil
}

func readMessages(ctx context.Context, s *stage) (turns, error) {
	sent := s.texts(s.size, 300)
	return func(face, _ string) turn {
		send := func() error {
			return sideBySide(sent, func(text string) error {
				_, err := s.board.Send(ctx, client.Letter{To: []string{face}, Text: text})
				return err
			})
		}
		check := func(answer []byte) error {
			unread, err := faces.ReadInbox(ctx, s.board.As(face))
			if len(unread) > 0 {
				return errors.New("messages are left unread")
			}
			return errors.Join(err, hasTexts(asReceived(sent, face))(answer))
		}
		return turn{faces.Order{Task: "inbox"}, send, check}
	}, nil
}
