package query

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/limits"
	wirepb "raftboard/transport/pb"
)

// filesRig has one stored file, a loop of w1, and a credential that reaches only items.
type filesRig struct {
	*testing.T
	machine *fsm.FSM
	loop    string
}

func newFilesRig(t *testing.T) *filesRig {
	r := &filesRig{T: t, machine: fsm.New(fsm.Options{})}
	for _, op := range []string{`level {level: 4}`, fmt.Sprintf(`upload_begin {id: "%032d"}`, 1), fmt.Sprintf(`upload_end {id: "%032d" sha256: "%064[1]d" ticket: "proof"}`, 1),
		`credential_put {credential {id: "itemsxxx" certificate: "c" principal: "w2" roles: ROLE_WORKER keys: "claims/*"}}`} {
		r.apply(`actor {principal: "system" roles: ROLE_OPERATOR} ` + op)
	}
	r.loop = r.write(`loop_open {}`).Loop
	return r
}

func (r *filesRig) apply(text string) *boardpb.Result {
	r.Helper()
	c := new(boardpb.Command)
	err := prototext.Unmarshal([]byte(text), c)
	data, _ := proto.Marshal(&boardpb.Batch{Format: state.Format, Stamp: &boardpb.Stamp{Term: 1, TMs: 1}, Commands: []*boardpb.Command{c}})
	got := r.machine.Apply(&raft.Log{Index: r.machine.View().Applied() + 1, Term: 1, Data: data}).(*fsm.Applied).Results[0]
	if err != nil || got.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.Fatalf("%.200s: %v, %v", text, got, err)
	}
	return got
}

func (r *filesRig) write(format string, args ...any) *boardpb.Result {
	r.Helper()
	return r.apply(fmt.Sprintf(`board: "default" actor {principal: "w1" roles: ROLE_OPERATOR} takes_attachments: true loop: %q `, r.loop) + fmt.Sprintf(format, args...))
}

func (r *filesRig) read(actor *boardpb.Actor, query string) *wirepb.ReadResponse {
	r.Helper()
	request, answer, view := new(wirepb.ReadRequest), new(wirepb.ReadResponse), r.machine.View()
	if err := prototext.Unmarshal([]byte(`board: "default" `+query), request); err != nil {
		r.Fatal(err)
	}
	if answer.Failure = MayRead(view, actor, request); answer.Failure == nil {
		answer.Failure = Answer(r.Context(), view.Board("default").For(actor), actor, request, answer)
	}
	if size := proto.Size(answer); size > limits.MaxAnswerBytes {
		r.Errorf("the answer to %s has %d bytes", query, size)
	}
	return answer
}

func fileNamed(name string) string {
	return fmt.Sprintf(`attachments {name: %q sha256: "%064d" ticket: "proof"} `, name, 1)
}

func TestFileNamesStayWithinTheScopeAndTicketsWithTheHolder(t *testing.T) {
	r, file := newFilesRig(t), fileNamed("secret.pdf")
	r.write(`trigger_add {name: "verify" on: "findings/*" post: "claims/v-"}`)
	triggered := fmt.Sprint("claims/v-", r.write(`append {key: "findings/a" value: "1" %s}`, file).Rev)
	r.write(`edit_items {items {pattern: %q} attachments {%s}}`, triggered, file)
	r.write(`enqueue {items {key: "claims/a" value: "1"} items {key: "claims/b" value: "1" needs: "claims/a"}}`)
	r.write(`txn {ops {claim {key: "claims/a"}} ops {complete {key: "claims/a" generation: 1 results_key: "results/w1/a" %s}}}`, file)
	r.write(`txn {ops {claim {key: "claims/b"}} ops {review {key: "claims/b" generation: 1 step: REVIEW_STEP_BEGIN}}}`)
	r.write(`complete {key: "claims/b" generation: 1 results_key: "results/w1/b" %s}`, file)
	const offer = `review {key: "claims/b" with_result: true}`
	for query, instead := range map[string]string{`attachments {ref: "findings/a"}`: "FORBIDDEN", `attachments {ref: "kv:results/w1/a@1"}`: "FORBIDDEN",
		`attachments {item: "claims/b"}`: "withheld", `attachments {item: "V"}`: "withheld", `attachments {ref: "V@1"}`: "withheld",
		`history {key: "V"}`: "withheld", `results {pattern: "claims/a"}`: "withheld", `results {pattern: "V" unfinished: true}`: "withheld", offer: "results/w1/b",
	} {
		query = strings.ReplaceAll(query, "V", triggered)
		if got := r.read(&boardpb.Actor{Principal: "w2", Credential: "itemsxxx"}, query).String(); strings.Contains(got, "secret") || !strings.Contains(got, instead) {
			t.Errorf("%s shows a narrow credential %s", query, got)
		}
		for _, who := range []string{"w1", "w3"} {
			got := r.read(&boardpb.Actor{Principal: who}, query).String()
			if !strings.Contains(got, "secret.pdf") || strings.Contains(got, "proof") != (who == "w1" && query == offer) {
				t.Errorf("%s shows %s %s", query, who, got)
			}
		}
	}
	for _, query := range []string{``, `ref: "findings/none"`, `ref: "findings/a@2"`, `ref: "findings/a@x"`, `ref: "msg:1"`, `item: "claims/none"`} {
		if got := r.read(nil, "attachments {"+query+"}"); got.Failure.GetMessage() == "" {
			t.Errorf("%s: %v", query, got)
		}
	}
}

func TestLongListsOfFilesComeInPagesWithEachPrerequisiteOnce(t *testing.T) {
	r := newFilesRig(t)
	var files strings.Builder
	for i := range 1000 {
		files.WriteString(fileNamed(fmt.Sprintf("%0255d/%0255d", 0, i)))
	}
	want, got := "claims/report@1 ", ""
	for i := range 8 {
		r.write(`txn {ops {set {key: "claims/p%d" value: "1"}} ops {claim {key: "claims/p%[1]d"}} ops {complete {key: "claims/p%[1]d" generation: 1 %s}}}`, i, &files)
		want += fmt.Sprintf("claims/p%d@2 ", i)
	}
	r.write(`enqueue {items {key: "claims/report" value: "1" needs: "claims/p5" after: ["claims/p*", "claims/p2"] %s}}`, &files)
	for after, more := "", true; more; more = after != "" {
		page := r.read(nil, fmt.Sprintf(`attachments {item: "claims/report" after: %q}`, after)).GetAttachments()
		for _, row := range page.GetRows() {
			got += row.Ref + " "
		}
		after = page.GetNext()
	}
	if got != want || r.read(nil, `results {pattern: "claims/*"}`).GetResults().GetNext() == "" {
		t.Errorf("the pages have %s, want %s and several pages of results", got, want)
	}
}
