package fsm

import (
	"strings"
	"testing"

	"raftboard/fsm/transcript"
)

func TestNodesAgreeOnAForkWhoseSourceIsArchivedMeanwhile(t *testing.T) {
	chat := newChatRig(t)
	last := chat.say(40, strings.Repeat("x", 4096), 0)
	before := chat.board()
	fork := forkAs("copy", 0)
	fork.Actor, fork.IdempotencyKey = everyRole(), "once"
	if got := chat.do(fork); !got.RunsAsJob() {
		t.Fatal(got)
	}
	chat.say(200, "later", 0)
	chat.digestAll("", 0)
	chat.archive(transcript.ArchiveQuery{})
	if chat.board().Message(last) != nil {
		t.Fatal("archiving left the last message that the fork copies")
	}

	r := &jobRig{chat.rig, chat.restored()}
	r.finish(func(int) {})
	r.want(0, fork)
	if got := r.fsm.View().Board("copy").LastMessage(); got != last {
		t.Errorf("the fork ends at message %d, want %d", got, last)
	}
	if got := before.At(before.Rev() - 1).LastMessage(); got != last-1 {
		t.Errorf("a read of the past in an older view ends at message %d, want %d", got, last-1)
	}
}
