package service

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/query"
)

// doubtfulWrite is a stored operation whose writer may need a warning.
type doubtfulWrite struct {
	result        *boardpb.Result
	ignoresUnique bool     // it asked for a unique append in a namespace that does not check for duplicates
	citing        []string // the refs of its records that cite others, if the board has invalidated ones
	mayRepeat     bool     // it is a unique append to a key with invalidated versions, which do not count as duplicates
}

// writing is a command, or an operation of a transaction.
type writing interface {
	GetSet() *boardpb.Set
	GetAppend() *boardpb.Append
	GetComplete() *boardpb.Complete
	GetPost() *boardpb.Post
}

// MayWarnOfWrite tells, without waiting, whether a write, alone or in a transaction, may need a warning. Few writes do.
func (s *Service) MayWarnOfWrite(c *boardpb.Command, r *boardpb.Result) bool {
	return len(s.doubtfulWrites(c, r)) > 0
}

// doubtfulWrites returns the writes of a command that may need a warning. Their results are r itself, or parts of it.
// It looks at the board as this node has it, which on a follower may lack the writes themselves.
func (s *Service) doubtfulWrites(c *boardpb.Command, r *boardpb.Result) (writes []doubtfulWrite) {
	check := func(op writing, result *boardpb.Result) {
		if result.GetOutcome() != boardpb.Outcome_OUTCOME_OK || result.GetDuplicateOf() != "" {
			return
		}
		citing, unique := citingRecords(op, result), op.GetAppend().GetUnique()
		if len(citing) == 0 && !unique {
			return
		}
		b := s.localBoard(c.Board)
		if b == nil {
			return
		}
		space := b.Schema().Find(result.Key)
		w := doubtfulWrite{result: result, ignoresUnique: unique && space != nil && !space.Unique}
		if b.Invalidations() > 0 {
			w.citing = citing
			w.mayRepeat = unique && hasInvalidatedVersion(b, result.Key)
		}
		if w.ignoresUnique || w.mayRepeat || len(w.citing) > 0 {
			writes = append(writes, w)
		}
	}
	check(c, r)
	if ops := c.GetTxn().GetOps(); len(ops) == len(r.GetResults()) { // a refused transaction has no results
		for i, op := range ops {
			check(op, r.Results[i])
		}
	}
	return writes
}

func hasInvalidatedVersion(b *state.Board, key string) (found bool) {
	b.InvalidationsOf(key, func(*boardpb.Invalidation) bool { found = true; return false })
	return found
}

// repeatedMark returns the mark of an invalidated earlier version that has the value of a new one, or nil.
func repeatedMark(b *state.Board, key string, version uint64) (mark *boardpb.Mark) {
	written := b.EntryAt(key, version)
	b.InvalidationsOf(key, func(v *boardpb.Invalidation) bool {
		old := b.EntryByRef(v.Ref)
		isComparable := written != nil && old != nil && !v.Erased && old.Version < version
		if isComparable && bytes.Equal(old.Value, written.Value) {
			mark = &boardpb.Mark{Ref: v.Ref, Invalidation: v}
		}
		return mark == nil
	})
	return mark
}

// citingRecords names the records of a stored operation for which the writer has given citations. The answer to a post of items
// has no versions, so those are named by their keys.
func citingRecords(op writing, r *boardpb.Result) (refs []string) {
	switch message := op.GetPost(); {
	case len(op.GetSet().GetCites())+len(op.GetAppend().GetCites()) > 0:
		return []string{fmt.Sprintf("kv:%s@%d", r.Key, r.Version)}
	case len(op.GetComplete().GetCites()) > 0 && r.ResultRef != "":
		return []string{"kv:" + r.ResultRef}
	case len(message.GetCites()) > 0 || strings.Contains(message.GetContent(), "^"): // ^N in a vote cites message N
		return []string{r.Key}
	}
	if c, is := op.(*boardpb.Command); is {
		for _, item := range c.GetEnqueue().GetItems() {
			if len(item.Cites) > 0 {
				refs = append(refs, item.Key)
			}
		}
	}
	return refs
}

// recordNamed returns the header of a record that citingRecords has named, or nil.
func recordNamed(b *state.Board, name string) *boardpb.Entry {
	if e := b.HeaderByRef(name); e != nil {
		return e
	}
	return b.HeaderAt(name, b.Lease(name).GetPostedVersion())
}

// localBoard returns a board as this node has it now, or nil.
func (s *Service) localBoard(name string) *state.Board {
	n := s.member.Node.Load()
	if n == nil {
		return nil
	}
	return n.View().Board(name)
}

// withWriteWarnings tells a writer that a new record rests on an invalidated record, directly or through others, that it
// repeats one, or that its namespace has ignored the wish for a unique append. In a transaction, the warning is in the result of the operation.
func (s *Service) withWriteWarnings(ctx context.Context, c *boardpb.Command, r *boardpb.Result) *boardpb.Result {
	if !s.MayWarnOfWrite(c, r) {
		return r
	}
	r = proto.CloneOf(r) // several waiting calls may share this result
	var unchecked []doubtfulWrite
	for _, w := range s.doubtfulWrites(c, r) {
		w.result.NotUnique = w.ignoresUnique
		if len(w.citing) > 0 || w.mayRepeat {
			unchecked = append(unchecked, w)
		}
	}
	if len(unchecked) == 0 {
		return r
	}
	// If this node does not apply the command in time, the answer goes out without these warnings, because the write has succeeded.
	b := s.boardAfter(ctx, c, r.Rev)
	if b == nil {
		return r
	}
	for _, w := range unchecked {
		for _, name := range w.citing {
			if mark := query.MarkOf(b, recordNamed(b, name)); len(mark.GetRestsOn()) > 0 {
				w.result.Mark = mark // an answer has room for one
				break
			}
		}
		if w.mayRepeat {
			w.result.Mark = cmp.Or(repeatedMark(b, w.result.Key, w.result.Version), w.result.Mark)
		}
	}
	return r
}
