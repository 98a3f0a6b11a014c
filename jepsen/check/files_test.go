//go:build medium || long

package check_test

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/check"
	"raftboard/jepsen/history"
)

// shared is a run in which alice and bob edit files, one operation after the other.
type shared struct {
	*traceOf
	h   *history.History
	rev uint64
}

// op is one that was answered and applied as r says; a refusal leaves the rev as it was.
func (s *shared) op(who string, kind history.Kind, path, text string, c *boardpb.Command, r *boardpb.Result) *history.Op {
	if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		s.rev++
	}
	r.Rev = s.rev
	id := uint64(len(s.h.Ops) + 1)
	op := history.Op{ID: id, Client: who, Loop: "l-" + who, Kind: kind, Began: 2 * id, Ended: 2*id + 1, Outcome: history.OK,
		Args:   history.Args{Place: path, Value: text},
		Result: history.Result{Answer: history.Answer(r), Rev: r.Rev, Key: r.Key, Version: r.Version, Value: string(r.Value)}}
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		op.Outcome = history.Failed
	}
	c.CallId = op.CallID()
	s.do(who, id, c, r)
	s.h.Ops = append(s.h.Ops, op)
	return &s.h.Ops[id-1]
}

func (s *shared) last() *history.Op { return &s.h.Ops[len(s.h.Ops)-1] }

// file is the answer about version v of f-n.
func file(n int, v uint64, text string) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: fmt.Sprintf("file:f-%d", n), Version: v, Value: []byte(text)}
}

func (s *shared) view(who, path string, r *boardpb.Result) *history.Op {
	return s.op(who, history.FileView, path, "", &boardpb.Command{Op: &boardpb.Command_FileView{FileView: &boardpb.FileView{Path: path}}}, r)
}

func (s *shared) append(who, path, text string, r *boardpb.Result) {
	s.op(who, history.FileAppend, path, text, &boardpb.Command{Op: &boardpb.Command_FileAppend{FileAppend: &boardpb.FileAppend{Path: path, Text: text}}}, r)
}

func (s *shared) create(who, path, text string, r *boardpb.Result) {
	s.op(who, history.FileCreate, path, text, &boardpb.Command{Op: &boardpb.Command_FileCreate{FileCreate: &boardpb.FileCreate{Path: path, Text: text}}}, r)
}

func (s *shared) insert(who, path, text string, line int64, r *boardpb.Result) {
	s.op(who, history.FileInsert, path, text, &boardpb.Command{Op: &boardpb.Command_FileInsert{FileInsert: &boardpb.FileInsert{Path: path,
		InsertLine: &line, InsertText: text}}}, r)
}

func (s *shared) replace(who, path, old, now string, r *boardpb.Result) {
	s.op(who, history.FileReplace, path, now, &boardpb.Command{Op: &boardpb.Command_FileStrReplace{FileStrReplace: &boardpb.FileStrReplace{Path: path,
		OldStr: old, NewStr: now}}}, r)
}

func (s *shared) rename(who, path, to string, r *boardpb.Result) {
	s.op(who, history.FileRename, path, to, &boardpb.Command{Op: &boardpb.Command_FileRename{FileRename: &boardpb.FileRename{Path: path, NewPath: to}}}, r)
}

func (s *shared) delete(who, path string, r *boardpb.Result) {
	s.op(who, history.FileDelete, path, "", &boardpb.Command{Op: &boardpb.Command_FileDelete{FileDelete: &boardpb.FileDelete{Path: path}}}, r)
}

func notSeen(n int, v uint64) *boardpb.Result {
	r := file(n, v, "")
	r.Outcome = boardpb.Outcome_OUTCOME_NOT_SEEN
	return r
}

// newShared: f-1 is edited in every way, f-2 is only appended to.
func newShared() *shared {
	s := &shared{traceOf: newTrace(), h: &history.History{Run: history.Run{Board: theBoard}}}
	s.create("alice", "/d", "a\nb", file(1, 1, ""))
	s.append("alice", "/log", "one\n", file(2, 1, ""))
	s.insert("bob", "/d", "x", 0, notSeen(1, 1))
	s.view("bob", "/d", file(1, 1, "a\nb"))
	s.insert("bob", "/d", "x", 1, file(1, 2, ""))
	s.append("alice", "/d", "c", file(1, 3, "")) // she has not seen bob's line
	s.create("alice", "/d", "mine", notSeen(1, 3))
	s.replace("alice", "/d", "x", "y", file(1, 4, ""))
	s.append("bob", "/log", "two", file(2, 2, ""))
	s.view("alice", "/d", file(1, 4, "a\ny\nb\nc"))
	s.rename("alice", "/d", "/e", file(1, 5, ""))
	s.create("bob", "/d", "", file(3, 1, ""))
	s.delete("alice", "/e", file(1, 5, ""))
	s.view("alice", "/log", file(2, 2, "one\ntwo"))
	return s
}

func TestTheFileCheckerJudgesHandWrittenHistories(t *testing.T) {
	for _, c := range []struct {
		name, want string
		spoil      func(s *shared)
	}{
		{"good: two edit, and look before they overwrite", "", func(*shared) {}},
		{"good: who wrote the last version may write over it", "", func(s *shared) { s.create("bob", "/d", "z\n", file(3, 2, "")) }},
		{"good: the same text again is no new version", "", func(s *shared) { s.create("bob", "/d", "", file(3, 1, "")) }},
		{"good: a part of a file", "", func(s *shared) { s.view("bob", "/log", file(2, 2, "one\n")).Args.Lines = []int64{1, 1} }},
		{"good: a view that was answered again, when the text had changed", "", func(s *shared) {
			op := s.view("bob", "/log", file(2, 2, "one\ntwo"))
			op.Result.Replayed, op.Result.Value = true, ""
		}},
		{"good: an append of which nobody knows is not there", "", func(s *shared) {
			s.h.Ops = append(s.h.Ops, history.Op{ID: 99, Client: "bob", Kind: history.FileAppend, Outcome: history.Info, Args: history.Args{Place: "/log", Value: "?"}})
		}},
		{"E1: a version is left out", "E1", func(s *shared) { s.append("bob", "/log", "three", file(2, 4, "")) }},
		{"E1: an id comes back", "E1", func(s *shared) { s.create("bob", "/e", "", file(1, 6, "")) }},
		{"E2: a view lacks a line", "E2", func(s *shared) { s.h.Ops[9].Result.Value = "a\nb\nc" }},
		{"E2: a view shows a version to come", "E2", func(s *shared) { s.last().Result.Version = 3 }},
		{"E3: a line is there twice", "E2 E3", func(s *shared) { s.last().Result.Value = "one\none\ntwo" }},
		{"E3: an acknowledged line is lost, and all nodes agree", "E3", func(s *shared) {
			lost := s.h.Ops[8]
			lost.ID, lost.Args.Value = 99, "three"
			s.h.Ops = append(s.h.Ops, lost)
		}},
		{"E3: a log is gone that nobody deleted", "E3", func(s *shared) {
			s.view("bob", "/log", &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND})
		}},
		{"E4: alice writes over what bob wrote since she looked", "E4", func(s *shared) {
			s.append("bob", "/log", "three", file(2, 3, ""))
			s.insert("alice", "/log", "zero", 0, file(2, 4, ""))
		}},
		{"E4: who appended without looking has not seen the rest", "E4", func(s *shared) {
			s.append("bob", "/log", "three", file(2, 3, ""))
			s.rename("bob", "/log", "/old", file(2, 4, ""))
		}},
		{"E4: who looked is refused", "E4", func(s *shared) { s.create("alice", "/log", "", notSeen(2, 2)) }},
		{"E5: a view shows the past", "E5", func(s *shared) { s.last().Result.Rev -= 3 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newShared()
			c.spoil(s)
			fires(t, c.want, check.Files(s.h, s.agreed(t)))
		})
	}
}
