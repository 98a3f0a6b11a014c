package backlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/backlogfile"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/fsm/board"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
)

const batchesAtOnce = 8

// load is one run of append --from. It appends the rows that the board lacks. It reads what their keys hold,
// and guards each transaction with the versions that it has read. So it needs no record of earlier runs, and
// two loads at once add each row once.
type load struct {
	*app
	file     *backlogfile.File
	flags    fromFlags
	common   *boardpb.Append // its source is the name of the input
	folder   *folderSource   // nil unless the name of a folder has yet to be chosen
	notes    *notes          // nil unless the input is a folder
	board    *client.Board
	keys     []string
	progress *cli.ProgressLine

	mu       sync.Mutex        // for reading several keys at once
	versions map[string]uint64 // the newest that was read or written; 0 if the key is absent
	onBoard  []bool            // by row
	outdated []string          // the refs of entries that came from this input, which no longer has them

	ofOtherFolder []string // the refs of entries that seem to come from another folder of the same name

	firstWarning string // the warning for the first appended row that rests on an invalidated record
	warnedRows   int    // the number of such rows

	added       int // the rows that this load has appended
	existing    int // the rows that this load has found on the board
	invalidated int // the existing rows whose entries are invalidated
}

// row returns the append for row i.
func (l *load) row(i int) (*boardpb.Append, error) {
	item, err := l.file.Item(i)
	return &boardpb.Append{Key: item.GetKey(), Value: item.GetValue(), Source: l.source(item.GetSource(), l.file.Line(i)),
		Summary: l.common.Summary, Cites: l.common.Cites, ForClaim: l.common.ForClaim, Keep: l.common.Keep}, err
}

// source names the input, the path within it if it is a folder, and the line. It is cut in the middle if it is too long.
func (l *load) source(path string, line int) string {
	source := strings.TrimSuffix(strings.TrimSuffix(l.common.Source, "/")+"/"+path, "/")
	source = fmt.Sprintf("%s:%d", strings.ToValidUTF8(source, "\ufffd"), line)
	if len(source) > state.MaxText {
		const half = state.MaxText/2 - len("…")
		source = strings.ToValidUTF8(source[:half]+"…"+source[len(source)-half:], "")
	}
	return source
}

// prepare checks every row, and finds those that the board has.
func (l *load) prepare(ctx context.Context) (err error) {
	if l.board, err = l.remote.Board(ctx); err != nil {
		return err
	}
	check, err := l.newBacklogCheck(ctx, l.board)
	if err != nil {
		return err
	}
	l.versions, l.onBoard = map[string]uint64{}, make([]bool, l.file.Len())
	type size struct{ bytes, inMemory uint32 }
	sizes, pattern := make([]size, l.file.Len()), keyPattern{}
	for i := range sizes {
		row, err := l.row(i)
		if err = cmp.Or(err, ctx.Err(), check.expectNamespace(ctx, row.Key, boardpb.Mode_MODE_APPEND), check.entry(row)); err != nil {
			return refusedAt(row, err)
		}
		bytes := state.EntryBytes(&boardpb.Entry{Key: row.Key, Value: row.Value, Source: row.Source})
		l.versions[row.Key] = 0
		sizes[i] = size{uint32(bytes), uint32(check.inMemory(bytes, row.Value))}
		pattern.add(row.Key)
	}
	if l.flags.isFolder {
		if l.notes, err = newNotes(l.file); err != nil {
			return err
		}
	}
	l.keys = slices.Sorted(maps.Keys(l.versions))
	if err := l.catchUp(ctx, l.keysInUse(ctx, pattern.String())); err != nil {
		return err
	}
	if l.folder != nil {
		l.common.Source, l.outdated, l.ofOtherFolder = l.folder.choose()
		l.folder = nil
	}
	l.matchNotes()
	var bytes, inMemory uint64
	for i, row := range sizes {
		if !l.onBoard[i] {
			bytes += uint64(row.bytes)
			inMemory += uint64(row.inMemory)
		}
	}
	if err := check.roomForEntries(ctx, bytes, inMemory); err != nil && l.flags.post.WaitForRoom == 0 {
		return err
	}
	return l.remote.FillGenerations(ctx, &boardpb.Command{Op: &boardpb.Command_Append{Append: l.common}})
}

// entry refuses a row that the board would not take. It also refuses a leased key, where the first row would
// post an item.
func (c *backlogCheck) entry(row *boardpb.Append) error {
	const otherKey = "choose a key such as findings/notes; {schema} shows the namespaces"
	space := c.schema.Find(row.Key)
	if space == nil {
		return cli.Refusal(boardpb.Code_CODE_UNDECLARED_NAMESPACE, row.Key+" is in no namespace of the board", c.a.console.Hint(otherKey))
	}
	if space.Mode != boardpb.Mode_MODE_APPEND && space.Mode != boardpb.Mode_MODE_OWNED {
		return cli.Refusal(boardpb.Code_CODE_WRONG_MODE, row.Key+" is in neither an append namespace nor an owned one", c.a.console.Hint(otherKey))
	}
	if code, _, why := board.CheckJSON(row.Value); why != "" {
		return cli.Refusal(code, "the board does not take this JSON: "+why, "correct the row")
	}
	return c.size(space, row.Key, row.Value)
}

func refusedAt(row *boardpb.Append, err error) error {
	if e, is := errors.AsType[*exitcode.Refused](err); is {
		e.Result.Message, e.Result.FailedOp = row.Source+": "+e.Result.Message, nil
	}
	return err
}

// keysInUse returns the keys whose history must be read. If there are many, one listing of their pattern finds
// those that exist, which saves a read for each new key. If the listing fails, as for a token that does not
// reach the pattern, it returns all keys.
func (l *load) keysInUse(ctx context.Context, pattern string) (used []string) {
	if len(l.keys) <= cli.ListPage {
		return l.keys
	}
	after := ""
	for {
		page, _, err := l.board.List(ctx, pattern, cli.ListPage, after, client.ReadOptions{})
		if err != nil {
			return l.keys
		}
		for _, item := range page.Items {
			if _, ours := l.versions[item.Key]; ours {
				used = append(used, item.Key)
			}
		}
		after = page.Next
		if after == "" {
			return used
		}
	}
}

// catchUp reads what some distinct keys have gained since they were last read or written.
func (l *load) catchUp(ctx context.Context, keys []string) error {
	return concurrent.Each(len(keys), state.MaxTxn, func(n int) error { return l.catchUpKey(ctx, keys[n]) })
}

// historyScan is the reading of one key's history. It goes backwards, a page at a time.
type historyScan struct {
	key    string
	known  uint64 // the newest version seen before this scan, at which it stops
	before uint64 // the oldest version read so far; 0 for the first page
}

func (l *load) catchUpKey(ctx context.Context, key string) error {
	scan := historyScan{key: key}
	for {
		page, _, err := l.board.History(ctx, key, cli.ListPage, scan.before, client.ReadOptions{})
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
		l.mu.Lock()
		caughtUp := l.takeEntries(&scan, page.GetEntries(), page.GetMarks())
		l.showProgress()
		l.mu.Unlock()
		if caughtUp || !page.GetHasMore() {
			return nil
		}
	}
}

// takeEntries compares one page of a history, newest first, with the rows, and notes the key's version. It returns true once
// it meets a deletion or a known version, because nothing older matters. The caller holds l.mu.
func (l *load) takeEntries(scan *historyScan, entries []*boardpb.Entry, marks []*boardpb.Mark) (caughtUp bool) {
	if scan.before == 0 {
		scan.known = l.versions[scan.key]
		l.versions[scan.key] = 0 // the key counts as absent until an entry shows otherwise
	}
	for _, e := range entries {
		scan.before = e.Version
		if e.Erased { // the entries before it still count
			continue
		}
		if e.Deleted {
			return true
		}
		l.versions[e.Key] = max(l.versions[e.Key], e.Version)
		if e.Version <= scan.known {
			return true
		}
		l.compare(e, marks)
	}
	return false
}

// compare matches an entry of the board with the rows. It marks the row as present, or notes the entry as outdated if
// it came from this input and no row has it any more.
func (l *load) compare(e *boardpb.Entry, marks []*boardpb.Mark) {
	ref := fmt.Sprintf("%s@%d", e.Key, e.Version)
	invalidated := slices.ContainsFunc(marks, func(m *boardpb.Mark) bool { return m.Invalidation != nil && strings.TrimPrefix(m.Ref, "kv:") == ref })
	rest, sameName := strings.CutPrefix(e.Source, strings.TrimSuffix(l.common.Source, "/"))
	// A source goes on with ":LINE" after the name of a file, and with "/FILE" after that of a folder.
	fromThisInput := sameName && strings.IndexAny(rest, ":/") == 0 && l.flags.path != userfile.Standard
	found := l.find(e, invalidated)
	if l.folder != nil {
		l.folder.note(e, ref, found, invalidated, l.notes)
	}
	isEdited := l.notes != nil && l.notes.isEdited(withoutLine(strings.TrimPrefix(rest, "/")), e)
	isGone := !found || isEdited // another note may still have the text of an edited one
	if isGone && !invalidated && fromThisInput {
		l.outdated = append(l.outdated, ref)
	}
}

// find tells whether the input has an entry's value. It marks the row of a file at once, and leaves those of a folder to matchNotes.
func (l *load) find(e *boardpb.Entry, invalidated bool) bool {
	if l.notes != nil {
		return l.notes.add(e.Key, e.Value, noteEntry{e.Source, invalidated})
	}
	i, found := l.file.Find(e.Key, e.Value)
	if found {
		l.markExisting(i, invalidated)
	}
	return found
}

func (l *load) markExisting(row int, invalidated bool) {
	if l.onBoard[row] {
		return
	}
	l.onBoard[row] = true
	l.existing++
	if invalidated {
		l.invalidated++
	}
}

func (l *load) showProgress() {
	l.progress.Update("%d of %d rows are on the board", l.added+l.existing, l.file.Len())
}

func (l *load) noteWarning(written *boardpb.Result) {
	if warning := marktext.CitationWarning(written); warning != "" {
		l.firstWarning = cmp.Or(l.firstWarning, warning)
		l.warnedRows++
	}
}

// warning says that appended rows rest on an invalidated record, or is "". It names only one row, because all cite the same records.
func (l *load) warning() string {
	if l.warnedRows <= 1 {
		return l.firstWarning
	}
	return l.firstWarning + "; the same goes for " + cli.CountOf(l.warnedRows-1, "other row")
}

// rowsOfKey is the most rows of one key in a transaction.
const rowsOfKey = 256

// batch is one transaction.
type batch struct {
	txn    boardpb.Txn
	rows   []int
	bytes  int
	result *boardpb.Result
}

// nextBatches groups the rows that the board lacks into transactions. It starts at the row from, and takes no
// more than most rows. No two batches share a key, so they can be sent at once.
func (l *load) nextBatches(from, most int) (all []*batch, keys []string, err error) {
	b, batchOf := &batch{}, map[string]*batch{}
	for i := from; i < l.file.Len() && most > 0 && len(all) <= batchesAtOnce; i++ {
		if l.onBoard[i] {
			continue
		}
		row, err := l.row(i)
		// Only a batch whose rows all have one key may grow beyond MaxTxn.
		hasSeveralKeys := len(b.txn.Guards) > 1 || batchOf[row.Key] != b
		full := len(b.rows) == rowsOfKey || len(b.rows) >= state.MaxTxn && hasSeveralKeys
		b.bytes += proto.Size(row)
		if b.bytes > userfile.MaxBytes/2 || full {
			b = &batch{bytes: proto.Size(row)}
		}
		keyIsInEarlierBatch := batchOf[row.Key] != nil && batchOf[row.Key] != b
		if err != nil || keyIsInEarlierBatch {
			return all, keys, err
		}
		if batchOf[row.Key] == nil {
			guard := &boardpb.Guard{Test: &boardpb.Guard_Absent{Absent: row.Key}}
			if version := l.versions[row.Key]; version > 0 {
				guard.Test = &boardpb.Guard_Version{Version: &boardpb.VersionIs{Key: row.Key, Version: version}}
			}
			b.txn.Guards = append(b.txn.Guards, guard)
			batchOf[row.Key] = b
			keys = append(keys, row.Key)
		}
		most--
		if len(b.rows) == 0 {
			all = append(all, b)
		}
		b.rows = append(b.rows, i)
		b.txn.Ops = append(b.txn.Ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Append{Append: row}})
	}
	return all, keys, nil
}

// send appends the rows of each key in order. After a refusal it sends half as many, to find the row at fault,
// because the refusal of a validation hook does not name the row.
func (l *load) send(ctx context.Context) error {
	const rowsAtOnce = batchesAtOnce * state.MaxTxn
	from := 0          // the board has all rows before this one
	most := rowsAtOnce // the most rows to send in the next round
	lastWrite := time.Now()
	for {
		batches, keys, err := l.nextBatches(from, most)
		if err != nil || len(batches) == 0 {
			return err
		}
		err = concurrent.Each(len(batches), len(batches), func(n int) (err error) {
			batches[n].result, err = l.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_Txn{Txn: &batches[n].txn}})
			return err
		})
		for _, b := range batches {
			for n, written := range b.result.GetResults() {
				l.versions[written.Key] = written.Version
				l.onBoard[b.rows[n]] = true
				l.added++
				l.noteWarning(written)
			}
		}
		from = batches[0].rows[0]
		// A case that leaves err nil lets the loop go on with the rows that the board still lacks.
		switch refused, isRefusal := errors.AsType[*exitcode.Refused](err); {
		case err == nil:
			most = min(most+1, rowsAtOnce)
			lastWrite = time.Now()
		case !isRefusal || refused.Result.Code == boardpb.Code_CODE_UNAVAILABLE: // no row is at fault, so err ends the load
		case refused.Result.Outcome == boardpb.Outcome_OUTCOME_CONFLICT:
			before := l.existing
			err = l.catchUp(ctx, keys)
			l.matchNotes()
			if l.existing > before { // another load is adding these rows
				lastWrite = time.Now()
			} else if err == nil && time.Since(lastWrite) > cmp.Or(l.flags.post.WaitForRoom, time.Minute) {
				err = &exitcode.Error{Status: exitcode.State, Msg: "others write to " + refused.Result.Key + " so often that the load gets no turn",
					Hint: "give the load a key of its own, or try for longer with --wait 10m"}
			}
		case most > 1:
			most = (len(batches[0].rows) + 1) / 2
			err = nil
		case refused.Result.Code == boardpb.Code_CODE_LIMIT_BOARD_BYTES && time.Since(lastWrite) < l.flags.post.WaitForRoom:
			err = concurrent.Sleep(ctx, min(time.Second, l.flags.post.WaitForRoom))
		default:
			err = refusedAt(batches[0].txn.Ops[0].GetAppend(), err)
		}
		if err != nil {
			return err
		}
		l.showProgress()
	}
}
