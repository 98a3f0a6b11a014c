package service

import (
	"bytes"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

func TestWhatOnlyServersPutIntoACommandIsRefusedFromClients(t *testing.T) {
	set := &boardpb.Command_Set{Set: &boardpb.Set{Key: "draft", Value: []byte("1")}}
	for what, c := range map[string]*boardpb.Command{
		"nothing":        nil,
		"an actor":       {Board: "default", Actor: &boardpb.Actor{Principal: "other"}, Op: set},
		"an empty actor": {Board: "default", Actor: &boardpb.Actor{}, Op: set},
		"entropy":        {Board: "default", Entropy: 1, Op: set},
		"a Lead":         {Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "x"}}},
		"a Tick":         {Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}},
		"a Level":        {Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: 9}}},
		"a NodePut":      {Op: &boardpb.Command_NodePut{NodePut: &boardpb.NodePut{}}},
		"a NodeDrop":     {Op: &boardpb.Command_NodeDrop{NodeDrop: &boardpb.NodeDrop{}}},
	} {
		if r := CheckFromClient(c); r.GetCode() == boardpb.Code_CODE_UNSPECIFIED {
			t.Errorf("a command with %s passed", what)
		}
	}
	if r := CheckFromClient(&boardpb.Command{Board: "default", Op: set}); r != nil {
		t.Errorf("a plain command is refused: %v", r)
	}
}

func TestAForwardedCommandIsCheckedAsAWholeWithItsActor(t *testing.T) {
	set := &boardpb.Command_Set{Set: &boardpb.Set{Key: "draft", Value: []byte("1")}}
	worker := &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}
	behalf := &boardpb.Actor{Principal: "op", ActingFor: "w1", Roles: auth.EveryRole()}
	for _, actor := range []*boardpb.Actor{worker, behalf} {
		if r := CheckForwarded(&boardpb.Command{Board: "default", Actor: actor, Op: set, Loop: "l", Seq: 1}); r != nil {
			t.Errorf("what nodes send is refused: %v", r)
		}
	}
	large := &boardpb.Command_Set{Set: &boardpb.Set{Key: "draft", Value: make([]byte, limits.MaxRequestBytes+maxAddedBytes)}}
	for what, c := range map[string]*boardpb.Command{
		"nothing":                   nil,
		"no actor":                  {Board: "default", Op: set},
		"a reserved principal":      {Actor: &boardpb.Actor{Principal: "system"}, Op: set},
		"an actor for a reserved":   {Actor: &boardpb.Actor{Principal: "w1", ActingFor: "system", Roles: auth.EveryRole()}, Op: set},
		"an actor for no name":      {Actor: &boardpb.Actor{Principal: "w1", ActingFor: "a b"}, Op: set},
		"a role that is none":       {Actor: &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{99}}, Op: set},
		"a role that is not given":  {Actor: &boardpb.Actor{Principal: "w1", Roles: []boardpb.Role{0}}, Op: set},
		"entropy":                   {Actor: worker, Op: set, Entropy: 1},
		"more bytes than any has":   {Actor: worker, Op: large},
		"an envelope of many bytes": {Actor: worker, Op: set, CallId: strings.Repeat("x", limits.MaxRequestBytes+maxAddedBytes)},
		"a Lead":                    {Actor: worker, Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "x"}}},
	} {
		if r := CheckForwarded(c); r.GetCode() == boardpb.Code_CODE_UNSPECIFIED {
			t.Errorf("a forwarded command with %s passed", what)
		}
	}
}

func TestACommandThatWasNotDoneRestsAsLongAsTheLeaderAsks(t *testing.T) {
	for range 100 {
		if d := pauseAfter(refusal.NotDone("no leader", "")); d < WaitForLeader/2 || d > WaitForLeader {
			t.Fatalf("without a leader the pause is %v", d)
		}
		busy := refusal.NotDone("too many commands wait at the leader", "")
		busy.RetryAfterMs = 200
		if d := pauseAfter(busy); d < 200*time.Millisecond || d > 400*time.Millisecond {
			t.Fatalf("at a leader that asks for 200 ms the pause is %v", d)
		}
	}
}

func TestT57AReadTooLargeToSendBecomesARefusalOfThatRead(t *testing.T) {
	s := &Service{member: &member.Local{Self: &boardpb.Node{Id: "a"}}}
	small := &wirepb.ReadResponse{Rev: 3}
	if s.fitRead(small) != small {
		t.Error("an answer that fits was replaced")
	}
	answer := &wirepb.ReadResponse{Rev: 3, Answer: &wirepb.ReadResponse_Dump{Dump: &wirepb.DumpAnswer{}}}
	for range 5 {
		entry := &boardpb.Entry{Value: bytes.Repeat([]byte("1"), 1<<20)}
		answer.GetDump().Entries = append(answer.GetDump().Entries, entry)
	}
	got := s.fitRead(answer)
	if r := got.Failure; r.GetCode() != boardpb.Code_CODE_TOO_LARGE || r.Got <= r.Limit || r.Rev != 3 || got.Answer != nil {
		t.Errorf("got %v", got.Failure)
	}
}

func TestTheRecordsOfTheStoreAreWrittenByAnyNodeAndNoClient(t *testing.T) {
	for _, c := range []*boardpb.Command{{Op: &boardpb.Command_UploadBegin{}}, {Op: &boardpb.Command_UploadEnd{}}, {Op: &boardpb.Command_AttachmentSweep{}}} {
		fromClient := CheckFromClient(c)
		c.Actor = &boardpb.Actor{Principal: "system"}
		if fromNode := CheckForwarded(c); fromClient.GetCode() != boardpb.Code_CODE_FORBIDDEN || fromNode != nil {
			t.Errorf("%T: a client hears %v, and a node %v", c.Op, fromClient, fromNode)
		}
	}
}

func TestAHookGetsOnlyTheNameOfAFileAsText(t *testing.T) {
	set := &boardpb.Set{Attachments: []*boardpb.Attachment{{Name: "a.pdf", Sha256: "hash", Ticket: "ticket"}}}
	if got := textsOf(nil, "", set.ProtoReflect()); len(got) != 1 || got[0] != (Text{"attachments/0/name", "a.pdf"}) {
		t.Error(got)
	}
}
