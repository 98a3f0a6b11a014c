package backlog

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"raftboard/cmd/raftboard/internal/backlogfile"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	boardpb "raftboard/fsm/pb"
)

// postList gives the items of a file as they are posted. They may not fit in memory, so each pass reads them again.
type postList struct {
	*backlogfile.File
	ctx      context.Context
	flags    cli.ItemFlags
	isLeased func(key string) bool
	ended    map[string]bool   // the after patterns that match only rows which are done
	files    [][]transfer.File // of each row; nil if none has any
	names    *rowNames         // gives the rows their generated keys; nil without --to
	err      error             // the error that has ended an iteration over all()

	// backlogCheck.items fills in the rest.
	keys     keyPattern
	patterns map[string]bool // the patterns in the items' After lists
	steered  bool            // some item has an assignee or an After list
	growth   []uint16        // the bytes that finishing each item adds to the board
}

func (l *postList) item(i int) (*boardpb.Item, error) {
	item, err := l.Item(i)
	if err = cmp.Or(err, l.ctx.Err()); err != nil {
		return nil, err
	}
	item.Needs, item.After = l.prerequisites(item.Needs), l.prerequisites(item.After)
	if l.names != nil {
		l.names.apply(item)
	}
	applyFlags(l.flags, item)
	if l.files != nil {
		item.Attachments = placeholders(l.files[i])
	}
	return item, nil
}

// settleFlags resolves the prerequisites of --needs and --after once and not for each row, because the lists
// may be long.
func (l *postList) settleFlags() {
	l.flags.Needs, l.flags.After = l.prerequisites(l.flags.Needs), l.prerequisites(l.flags.After)
}

// prerequisites removes the entries that are done already. It also corrects ids that contain a slash, which the file's reader
// takes for whole keys. If such an entry is outside the leased namespaces, no item can have it as its key, so it is read as an id.
func (l *postList) prerequisites(entries []string) []string {
	for i, id := range entries {
		if l.KeyOfID != nil && !l.isLeased(id) && l.isLeased(l.KeyOfID(id)) {
			entries[i] = l.KeyOfID(id)
		}
	}
	return slices.DeleteFunc(entries, func(entry string) bool {
		_, done := l.Done.Find(entry)
		return done || l.ended[entry]
	})
}

// all yields the items in the file's order. If it fails, it sets l.err.
func (l *postList) all() iter.Seq2[int, *boardpb.Item] {
	return func(yield func(int, *boardpb.Item) bool) {
		for i := range l.Len() {
			var item *boardpb.Item
			if item, l.err = l.item(i); l.err != nil || !yield(i, item) {
				return
			}
		}
	}
}

// keyPattern makes a pattern that matches all the keys that were added: their common prefix up to a slash, followed by * or **.
type keyPattern struct {
	first, prefix string
	slashes       int // the most that a key has
}

func (p *keyPattern) add(key string) {
	if p.first == "" {
		p.first, p.prefix = key, key[:strings.LastIndexByte(key, '/')+1]
	}
	for !strings.HasPrefix(key, p.prefix) {
		p.prefix = p.prefix[:strings.LastIndexByte(p.prefix[:len(p.prefix)-1], '/')+1]
	}
	p.slashes = max(p.slashes, strings.Count(key, "/"))
}

func (p *keyPattern) String() string {
	if p.slashes > strings.Count(p.prefix, "/") {
		return p.prefix + "**"
	}
	return p.prefix + "*"
}
