package nextstep

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestTheSubjectOfARefusalComesFromItsFieldOrFromAnOlderNodesMessage(t *testing.T) {
	const badKey = boardpb.Code_CODE_BAD_KEY
	for _, c := range []struct {
		r     *boardpb.Result
		key   string
		board bool
	}{
		{r: &boardpb.Result{Code: badKey, MalformedKey: "a/*", Message: `other "words"`}, key: "a/*"},
		{r: &boardpb.Result{Code: badKey, Message: `key "a b": neither * nor " " is allowed`}, key: "a b"},
		{r: &boardpb.Result{RefusedBoard: "b", Message: "other words"}, board: true},
		{r: &boardpb.Result{Message: `board "b" does not exist`}, board: true},
		{r: &boardpb.Result{Message: "the credential c of ann does not reach board b"}, board: true},
		{r: &boardpb.Result{Message: `the credential c of ann does not reach "b"`}},
	} {
		if key, board := MalformedKey(c.r), RefusesBoard(c.r); key != c.key || board != c.board {
			t.Errorf("%v: key %q, board %v", c.r, key, board)
		}
	}
}
