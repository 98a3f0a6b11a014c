package fsm

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

func TestInputPassesAtItsLimitAndIsRefusedAbove(t *testing.T) {
	r := newTextRig(t, 2)
	number := func(n int) string { return fmt.Sprint(n) }
	repeat := func(s string) func(int) string { return func(n int) string { return strings.Repeat(s, n) } }
	list := func(format string) func(int) string { return func(n int) string { return numbered(format, n) } }
	text := repeat("a")
	setting := func(s string) string { return `board_create{name:"b" settings{` + s + `}}` }
	const credential = `credential_put{credential{id:"aaaaaaaa" principal:"p" roles:ROLE_WORKER `
	for _, c := range []struct {
		format string
		fill   func(int) string
		limit  int
	}{
		{`set{key:"a" value:"1" source:"%s"}`, text, state.MaxText},
		{`set{key:"a" value:"1" summary:"%s"}`, repeat("é"), state.MaxSummary},
		{`set{key:"a" value:"1" %s}`, list(`cites:"k%d"`), state.MaxCites},
		{`set{key:"a" value:"1"} call_id:"%s"`, text, state.MaxOpaque},
		{`txn{%s}`, list(`ops{set{key:"k%d" value:"1"}}`), state.MaxTxn},
		{`loop_open{nonce:"%s"}`, text, state.MaxNonce},
		{`loop_open{ttl_ms:%s}`, number, state.MaxLoopTTLMs},
		{`loop_keepalive{%s}`, list(`loops{loop:"l-%016d"}`), 256},
		{`loop:"l" seq:1 floor:1 claim{key:"a" duration_ms:%s}`, number, state.MaxLeaseMs},
		{`loop:"l" seq:1 floor:1 claim{key:"a" wait_ms:%s}`, number, state.MaxWaitMs},
		{`loop:"l" seq:1 floor:1 file_wait{wait_ms:%s}`, number, state.MaxFileWaitMs},
		{`loop:"l" file_wait{%s}`, list(`watch:"kv:k%d"`), state.MaxWatched},
		{`loop:"l" file_create{path:"/shared_memory%s"}`, repeat("/a"), state.MaxPathDepth},
		{`member_start{name:"%s"}`, text, state.MaxPrincipal},
		{`receipts{%s}`, list(`receipts{principal:"p%d" ref:"kv:a" count:1 lowest_version:1 highest_version:1}`), state.MaxReceipts},
		{`phase_define{%s}`, list(`phases{id:"p%d"}`), state.MaxPhaseList},
		{`phase_define{phases{id:"p" %s}}`, list(`dependencies:"p%d"`), state.MaxPhaseList},
		{`phase_define{phases{id:"p" %s}}`, list(`expected{key:"k%d" type:"string"}`), state.MaxPhaseList},
		{`phase_write{phase:"p" patch:"{}" version_read:0 %s}`, list(`delete_keys:"k%d"`), state.MaxPhaseDeletes},
		{`cluster_set{grace_ms:%s}`, number, state.MaxGraceMs},
		{credential + `certificate:"%s"}}`, text, 512},
		{credential + `certificate:"c" %s}}`, list(`boards:"b%d"`), 64},
		{credential + `certificate:"c"} ttl_ms:%s}`, number, 10 * 365 * 86_400_000},
		{setting(`%s`), list(`namespaces{pattern:"n%d/*" mode:MODE_APPEND}`), state.MaxNamespaces},
		{setting(`max_value_bytes:%s`), number, state.MaxValueBytes},
		{setting(`max_board_bytes:%s`), number, boardpb.WholeBudget},
		{setting(`history_versions:%s`), number, state.MaxHistoryVersions},
		{setting(`max_changes:%s`), number, state.MaxChanges},
		{setting(`max_notes:%s`), number, state.MaxNotes},
		{setting(`max_change_age_ms:%s`), number, state.MaxChangeAgeMs},
		{setting(`max_tombstones:%s`), number, state.MaxTombstones},
		{setting(`max_audit:%s`), number, state.MaxAudit},
		{setting(`conflict_names:%s`), number, state.MaxConflictNames},
		{setting(`lease_states:%s`), number, state.MaxLeaseStates},
		{setting(`files{max_files:%s}`), number, state.MaxFiles},
		{setting(`files{max_file_bytes:%s}`), number, state.MaxFileBytes},
		{setting(`files{max_file_lines:%s}`), number, state.MaxFileLines},
		{setting(`files{max_bytes:%s}`), number, state.MaxFilesBytes},
		{setting(`files{writes:%s}`), number, state.MaxFileWrites},
		{setting(`files{window_ms:%s}`), number, state.MaxFileWindowMs},
		{setting(`files{%s}`), list(`members:"m%d"`), state.MaxMembers},
	} {
		if got := board.Check(r.command(c.format, c.fill(c.limit))); got != nil {
			t.Errorf("%s at %d: %v", c.format, c.limit, got)
		}
		if got := board.Check(r.command(c.format, c.fill(c.limit+1))); got == nil || !strings.Contains(board.Explain(got).Message, number(c.limit)) {
			t.Errorf("%s above %d is not refused with the limit: %v", c.format, c.limit, got)
		}
	}
	if got := r.try(`node_put{node{id:"i" name:%q}}`, text(state.MaxNodeText+1)); got.Limit != state.MaxNodeText {
		t.Errorf("a node's name that is too long: %v", got)
	}
	if _, got := board.NewEventQuery(r.board(), board.EventFilter{Patterns: strings.Fields(numbered("facts/%d", 65))}); !strings.Contains(got.GetMessage(), "64") {
		t.Errorf("too many patterns in an event filter: %v", got)
	}
	if _, got := view.Render(r.board(), view.Request{Subscribe: strings.Fields(numbered("facts/%d", view.MaxPatterns+1))}); got.GetLimit() != view.MaxPatterns {
		t.Errorf("too many patterns in a view: %v", got)
	}
}

func TestEndedCredentialsGiveWay(t *testing.T) {
	r := newTextRig(t, 2)
	// Each put copies the whole table, so it is filled directly.
	machineOf(r.fsm).state.SetCluster(func(rec *boardpb.ClusterRecord) {
		for i := range state.MaxCredentials {
			rec.Credentials = append(rec.Credentials, &boardpb.Credential{Id: fmt.Sprintf("%08d", i), Principal: "p"})
		}
	})
	const put = `credential_put{credential{id:%q certificate:%[1]q principal:"p" roles:ROLE_WORKER} ttl_ms:1000}`
	if got := r.try(put, "aaaaaaaa"); !strings.Contains(got.Hint, "token revoke") {
		t.Fatal(got)
	}
	r.must(`credential_revoke{id:"00000007"}`)
	r.must(put, "aaaaaaaa")
	r.now += 1000
	r.must(put, "bbbbbbbb")
}

func TestPhasesAcrossTheirLimits(t *testing.T) {
	r := newTextRig(t, 2)
	r.definePhases("p")
	for i := 1; i < state.MaxPhases; i++ {
		r.must(`phase_define{phases{id:"p%d" dependencies:"p"}}`, i)
	}
	if got := r.try(`phase_define{phases{id:"more"}}`); got.Code != boardpb.Code_CODE_LIMIT_SCHEMA {
		t.Errorf("one phase too many: %v", got)
	}
	first, next := phase.List(r.board(), nil, "", 5000)
	if rest, _ := phase.List(r.board(), nil, next, 5000); len(first)+len(rest) != state.MaxPhases {
		t.Errorf("pages of %d and %d phases", len(first), len(rest))
	}
	if rows, _ := phase.Why(r.board(), "p"); rows[len(rows)-1].About != "960 rows are left out" {
		t.Errorf("why ends with %v", rows[len(rows)-1])
	}

	r.must(`phase_write{phase:"p" patch:'{%s "last":1}' version_read:0}`, numbered(`"k%d":1,`, 499))
	if rows, _, _ := phase.AuditOf(r.board(), phase.AuditFilter{Phase: "p", After: 1}); rows[0].KeysOmitted == 0 || len(rows[0].KeysModified)+int(rows[0].KeysOmitted) != 500 {
		t.Errorf("the audit names %d keys and omits %d", len(rows[0].KeysModified), rows[0].KeysOmitted)
	}
	r.set(func(s *boardpb.BoardSettings) { s.MaxValueBytes = state.MaxValueBytes })
	const write = `phase_write{phase:"p" patch:'{%q:%q}' version_read:%d %s}`
	half := strings.Repeat("x", state.MaxPhaseBytes/2)
	r.must(write, "a", half, 1, "")
	if got := r.try(write, "b", half, 2, ""); got.Code != boardpb.Code_CODE_TOO_LARGE {
		t.Errorf("too much data: %v", got.Code)
	}
	r.must(write, "b", half, 2, `delete_keys:"a"`)
}

func TestReadsBeyondTheLimitsAreStillCounted(t *testing.T) {
	r := newTextRig(t, 2)
	r.definePhases("p", "q")
	r.must(`phase_write{phase:"p" patch:'{"k":1}' version_read:0}`)
	const batches, readers = 11, 1000
	for i := range batches {
		receipt := fmt.Sprintf(`receipts{principal:"r%d-%%d" author:"a" ref:"phase:p" count:1 lowest_version:1 highest_version:1}`, i)
		r.do(system(r.command(`receipts{%s}`, numbered(receipt, readers))))
	}
	r.must(`phase_write{phase:"q" patch:'{"k":1}' version_read:0}`)
	if _, rows, forgotten, _ := board.WhoRead(r.board(), "phase:p"); len(rows) != state.MaxReaders || forgotten != batches*readers-state.MaxReaders {
		t.Errorf("%d readers, %d forgotten", len(rows), forgotten)
	}
	stats := board.Stats(r.board())
	if stats.Counters.ReadsUnpaired != batches*readers-state.MaxReadPairs || !strings.Contains(strings.Join(stats.Advice, "\n"), "100 of 11000 reads") {
		t.Errorf("%v, advice %q", stats.Counters, stats.Advice)
	}
	first, next, _ := phase.AuditOf(r.board(), phase.AuditFilter{Phase: "q", After: 1})
	if rest, _, _ := phase.AuditOf(r.board(), phase.AuditFilter{Phase: "q", After: next}); len(first) != 0 || next == 0 || len(rest) != 1 {
		t.Errorf("pages of %d and %d audit records, next %d", len(first), len(rest), next)
	}
}

func TestADroppedVersionOfAFileAnswersCompacted(t *testing.T) {
	for boardBytes, writes := range map[uint64]int{state.DefaultBoardBytes: state.MaxFileChanges + 1, 80_000: 25} {
		r := newTextRig(t, 2)
		r.set(func(s *boardpb.BoardSettings) {
			s.MaxBoardBytes, s.Files = boardBytes, &boardpb.FileSettings{AnyRate: true, WindowMs: 1}
		})
		loop := r.must(`loop_open{}`).Loop
		for i := range writes + 1 {
			r.now++
			r.must(`loop:%q file_create{path:"/shared_memory/a" text:"%d"}`, loop, i)
		}
		_, refused := board.ContentOf(r.board(), board.ContentQuery{Ref: "file:f-1@1"})
		if refused.GetCode() != boardpb.Code_CODE_COMPACTED || r.board().FileVersion(1, refused.Version) == nil {
			t.Errorf("after %d writes: %v", writes, refused)
		}
	}
}

func TestEveryWaiterIsServedWhenAllKeysComeFreeAtOnce(t *testing.T) {
	r := newTextRig(t, 2)
	holder := r.must(`loop_open{}`).Loop
	const claim, wait = `loop:%q claim{key:"claims/k%d"}`, `loop:%q seq:%d floor:1 claim{key:"claims/k%d" wait_ms:1000}`
	waiter := ""
	for i := range state.MaxLeases {
		r.must(claim, holder, i)
		if i%state.MaxWaits == 0 {
			waiter = r.must(`loop_open{}`).Loop
		}
		r.must(wait, waiter, i%state.MaxWaits+1, i)
	}
	if got := r.try(claim, holder, state.MaxLeases); got.Code != boardpb.Code_CODE_LIMIT_LEASES {
		t.Errorf("one lease too many: %v", got)
	}
	for loop, limit := range map[string]uint64{waiter: state.MaxWaits, r.must(`loop_open{}`).Loop: state.MaxBoardWaits} {
		if got := r.try(wait, loop, 99, 0); got.Code != boardpb.Code_CODE_LIMIT_WAITS || got.Limit != limit {
			t.Errorf("one wait more than %d: %v", limit, got)
		}
	}
	r.must(`loop_close{loop:%q}`, holder)
	r.board().Leases("", func(key string, l *boardpb.Lease) bool {
		if l.Generation != 2 {
			t.Fatalf("%s was not granted again: %v", key, l)
		}
		return true
	})
}

func TestAnswersAboutLeasesSayWhatTheyLeaveOut(t *testing.T) {
	r := newTextRig(t, 2)
	loop := r.must(`loop_open{}`).Loop
	for i := range 20 {
		r.must(`set{key:"claims/k%d" value:'%q'}`, i, strings.Repeat("x", 60_000))
	}
	got := r.must(`loop:%q txn{%s}`, loop, numbered(`ops{claim{key:"claims/k%d"}}`, 20))
	for i, one := range got.Results {
		if gone := i >= state.MaxTxnValues/60_002; one.ValueGone != gone || (len(one.Value) == 0) != gone {
			t.Errorf("claim %d has %d bytes, value_gone %v", i, len(one.Value), one.ValueGone)
		}
	}
	for generation := 1; generation <= 10; generation++ {
		r.must(`loop:%q release{key:"claims/k0" generation:%d}`, loop, generation)
		got = r.must(`loop:%q claim{key:"claims/k0"}`, loop)
	}
	if len(got.Previous) != state.MaxPrevious || got.Previous[0].Generation != 10 {
		t.Errorf("the earlier holders are %v", got.Previous)
	}
}

func TestStatsCountThePersistentConflictsThatTheyDoNotList(t *testing.T) {
	r := newTextRig(t, 2)
	r.must(`set{key:"draft" value:"1"}`)
	for range 21 {
		r.now += 1000
		r.try(`set{key:"draft" value:"2"}`)
		r.must(`report_conflict{key:"draft"}`)
	}
	if advice := board.Stats(r.board()).Advice; !strings.Contains(strings.Join(advice, "\n"), "newest 20 of 21") {
		t.Errorf("the advice is %q", advice)
	}
}

func TestTheLatestLeadershipsAreKept(t *testing.T) {
	r := newTextRig(t, 2)
	for i := range state.MaxLeaderships + 1 {
		r.do(system(&boardpb.Command{Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: fmt.Sprint(i)}}}))
	}
	if all := r.fsm.View().Cluster().Leaderships; len(all) != state.MaxLeaderships || all[0].NodeId != "1" {
		t.Errorf("%d leaderships, from %v on", len(all), all[0])
	}
}

func TestARestoreAcrossItsLimits(t *testing.T) {
	r := newTextRig(t, 2)
	const part = `restore_part{restore:"r" part:%d data:%q}`
	if got := r.try(part, 1, strings.Repeat("x", state.MaxPartBytes+1)); !strings.Contains(got.Message, fmt.Sprint(state.MaxPartBytes)) {
		t.Errorf("a part that is too large: %v", got)
	}
	r.must(part, 1, "x")
	r.now += state.RestoreIdleMs + 1
	if got := r.try(part, 2, "x"); got.Code == 0 || got.Hint == "" {
		t.Errorf("a part after a stall: %v", got)
	}
	// Only the running total is compared with the limit, so the 2 GiB need not be sent.
	x := machineOf(r.fsm).state.BeginTxn(state.ClusterBoard, nil)
	x.PutPart(&boardpb.RestorePart{Restore: "r", Part: 1, Total: state.MaxRestoreBytes - 1, TMs: r.now})
	x.Commit()
	r.must(part, 2, "x")
	if got := r.try(part, 3, "x"); got.Code != boardpb.Code_CODE_TOO_LARGE {
		t.Errorf("one byte too many: %v", got)
	}
}

func TestTextsSayWhatTheyLeaveOut(t *testing.T) {
	r := newTextRig(t, 2)
	r.must(`append{key:"facts/a" value:"1"}`)
	for version := 1; version <= 10; version++ {
		r.must(`append{key:"findings/a" value:"1" cites:"facts/a"}`)
		r.must(`invalidate{ref:"findings/a@%d"}`, version)
	}
	r.must(`append{key:"facts/b" value:"1" cites:["findings/a@1","findings/a@2","findings/a@3","findings/a@4"]}`)
	for range 6 {
		r.must(`loop:%q seq:1 floor:1 claim{key:"claims/a" wait_ms:1000}`, r.must(`loop_open{}`).Loop)
	}
	b := r.board()
	waiters, _ := board.Why(b, "claims/a")
	content, _ := view.Content(b, view.Part{Entries: b.Key("findings/a").Versions()}, "")
	line, _ := view.Render(b, view.Request{Subscribe: []string{"facts/b"}})
	cited, _ := board.Why(b, "facts/a")
	rests, _ := board.Why(b, "facts/b")
	r.must(`file_create{path:"/shared_memory/a" text:%q}`, strings.Repeat("a\n", 11)+strings.Repeat("b", 1001))
	const replace = `file_str_replace{path:"/shared_memory/a" old_str:%q}`
	for text, want := range map[string]string{
		content:                     "[and 2 more]",
		line.Text:                   "findings/a@2 and more]",
		fmt.Sprint(waiters):         "2 more",
		fmt.Sprint(cited):           "and more",
		fmt.Sprint(rests):           "findings/a@3 and more",
		r.try(replace, "a").Message: "10 and perhaps more",
		r.try(replace, "b").Message: "more than once",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}
