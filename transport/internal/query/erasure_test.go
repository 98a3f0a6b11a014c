package query

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// newErasureRig has a customer's item with a child, a result, messages and a trigger's copy, and a fork of all that.
func newErasureRig(t *testing.T, level uint32) *searchRig {
	r := newSearchRig(t, fsm.New(fsm.Options{}), "b")
	r.apply(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: level}}})
	must := func(got *boardpb.Result) *boardpb.Result {
		if t.Helper(); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
		return got
	}
	for i, scope := range []string{`keys: ["claims/acme", "results/**", "facts/*"] boards: "b"`, `keys: "claims/acme"`} {
		must(r.manage(`credential_put {credential {id: "aaaaaaa%d" secret_sum: "%032[1]d" principal: "op" roles: ROLE_OPERATOR %s}}`, i+1, scope))
	}
	must(r.manage(`board_create {name: "b"}`))
	must(r.manage(`board_create {name: "empty"}`))
	must(r.do(`trigger_add {name: "t" on: "claims/acme" post: "claims/check-" event: TRIGGER_EVENT_DONE}`))
	must(r.do(`set {key: "claims/acme" value: '"secret"'}`))
	inLoop := (&searchWalk{searchRig: r}).inLoop()
	must(inLoop(`claim {key: "claims/acme"}`))
	must(inLoop(`under_item: "claims/acme" enqueue {children: true fence {key: "claims/acme" generation: 1} items {key: "claims/child" value: "1"}}`))
	must(inLoop(`under_item: "claims/acme" post {content: "from the job" no_parent: true}`))
	must(r.do(`post {content: "to the job" no_parent: true to_items: "claims/acme"}`))
	must(r.do(`post {content: "about something else" no_parent: true}`))
	must(inLoop(`complete {key: "claims/acme" generation: 1 result: '"secret"' results_key: "results/ann/acme"}`))
	must(r.do(`append {key: "facts/a" value: "1" cites: "results/ann/acme"}`))
	must(r.do(`append {key: "findings/a" value: "1" cites: "claims/acme"}`))
	must(r.manage(`board_fork {from: "b" name: "fork"}`))
	return r
}

func operatorWith(credential string) *boardpb.Actor {
	return &boardpb.Actor{Principal: "op", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}, Credential: credential}
}

func (r *searchRig) preview(actor *boardpb.Actor, targets ...string) *wirepb.ReadResponse {
	request := &wirepb.ReadRequest{Board: r.board, Query: &wirepb.ReadRequest_Erasure{Erasure: &wirepb.ErasureQuery{Targets: targets}}}
	if refused := MayRead(r.machine.View(), actor, request); refused != nil {
		return &wirepb.ReadResponse{Failure: refused}
	}
	return r.answer(r.t.Context(), r.machine.View(), actor, request)
}

func TestAPreviewNamesWhatStaysAsFarAsTheCallerMaySeeIt(t *testing.T) {
	r := newErasureRig(t, fsm.MaxLevel)
	for credential, rest := range map[string]string{
		"":         `citing: ["claims/child", "facts/a@1", "findings/a@1", "msg:1", "msg:2"] boards: "fork"`,
		"aaaaaaa1": `citing: "facts/a@1" limited: true`,
	} {
		want := new(wirepb.ErasureAnswer)
		r.must(prototext.Unmarshal([]byte(`records: 1 results: 1 copies: 1 matches: ["claims/acme", "results/ann/acme"] `+rest), want))
		got := r.preview(operatorWith(credential), "claims/acme").GetErasure()
		if want.Bytes = got.GetBytes(); !proto.Equal(got, want) {
			t.Errorf("credential %q: got %v, want %v", credential, got, want)
		}
	}
}

func TestAPreviewNamesNoBoardWhoseMessageOnlyHasTheSameNumber(t *testing.T) {
	r := newErasureRig(t, fsm.MaxLevel)
	r.board = "empty"
	r.do(`post {content: "unrelated" no_parent: true}`)
	r.board = "b"
	if got := r.preview(operatorWith(""), "msg:1").GetErasure().GetBoards(); !slices.Equal(got, []string{"fork"}) {
		t.Errorf("it names %v", got)
	}
}

func TestAPreviewIsRefusedExactlyWhereTheErasureIs(t *testing.T) {
	worker := &boardpb.Actor{Principal: "bob", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}
	codes := map[boardpb.Code]bool{}
	for _, level := range []uint32{state.Level6, fsm.MaxLevel} {
		for _, actor := range []*boardpb.Actor{worker, operatorWith(""), operatorWith("aaaaaaa1"), operatorWith("aaaaaaa2")} {
			for _, list := range []string{"claims/acme", "claims/*", "facts/a@1 claims/none", "facts/a@2", "msg:1", "a//b"} {
				r, targets := newErasureRig(t, level), strings.Fields(list)
				previewed := r.preview(actor, targets...)
				c := &boardpb.Command{Board: "b", Actor: actor, Op: &boardpb.Command_Erase{Erase: &boardpb.Erase{Targets: targets}}}
				got := fsm.Check(c)
				if got == nil {
					got = r.apply(c)
				}
				if codes[got.Code] = true; got.Code != previewed.GetFailure().GetCode() || got.Message != previewed.GetFailure().GetMessage() {
					t.Errorf("level %d, %v erases %v: %v, and the preview says %v", level, actor, targets, got, previewed)
				}
			}
		}
	}
	if len(codes) != 5 { // with that of success
		t.Errorf("the cases have only the codes %v", codes)
	}
}

func TestAPreviewCostsNoMoreBesideOtherRecords(t *testing.T) {
	r := newErasureRig(t, fsm.MaxLevel)
	cost := func() float64 {
		return testing.AllocsPerRun(1, func() { r.preview(operatorWith(""), "claims/ac*", "facts/a@1") })
	}
	alone := cost()
	for i := range 2000 {
		r.do(`set {key: "claims/other%d" value: "1" cites: "findings/a"}`, i)
		r.do(`append {key: "facts/b" value: "1" cites: "claims/other%d"}`, i)
	}
	if beside := cost(); beside > 1.5*alone {
		t.Errorf("it allocates %v times, and without the other records %v", beside, alone)
	}
}

func TestTheReadsOfAnItemSayThatItsValuesWereErased(t *testing.T) {
	r := newErasureRig(t, fsm.MaxLevel)
	r.do(`erase {targets: ["results/ann/acme@1", "claims/acme@1"]}`)
	for query, want := range map[string]string{
		`results {pattern: "claims/acme" unfinished: true}`: "its result was erased",
		`results {pattern: "claims/acme" outdated: true}`:   "its result was erased",
		`get {key: "results/ann/acme"}`:                     "was erased",
		`why {key: "claims/acme"}`:                          "it was erased",
		`attachments {ref: "claims/acme@1"}`:                "claims/acme@1 was erased",
		`content {key: "claims/acme@1"}`:                    "claims/acme@1 was erased",
		`search {pattern: "claims/acme" previews: true}`:    "gone",
		`search {pattern: "**" text: "acme"}`:               "claims/acme",
		`view {subscribe: "**"}`:                            "rests on invalidated",
		`find {text: "secret"}`:                             "find",
	} {
		got := fmt.Sprint(r.answer(t.Context(), r.machine.View(), operatorWith(""), r.request("%s", query)))
		if !strings.Contains(got, want) || slices.ContainsFunc([]string{`\"secret`, "hits"}, func(text string) bool { return strings.Contains(got, text) }) {
			t.Errorf("%s answers %s", query, got)
		}
	}
}
