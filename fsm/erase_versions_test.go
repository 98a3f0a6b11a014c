package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/erase"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/view"
)

// eraseAll takes all steps of an erasure, and sums up their tallies. between, which may be nil, runs after each but the last.
func (r *queueRig) eraseAll(between func(), targets ...string) (total *boardpb.Tally, steps int, refused *boardpb.Result) {
	r.t.Helper()
	total = &boardpb.Tally{}
	for o := (&boardpb.Erase{Targets: targets}); steps < 10_000; {
		r.settle()
		got := r.apply(&boardpb.Command{Board: "default", Actor: everyRole(), Op: &boardpb.Command_Erase{Erase: o}})
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			return total, steps, got
		}
		t := got.Tally
		total.Purged, total.PurgedResults = total.Purged+t.Purged, total.PurgedResults+t.PurgedResults
		total.PurgedBytes, total.Held, total.Withdrawn = total.PurgedBytes+t.PurgedBytes, total.Held+t.Held, total.Withdrawn+t.Withdrawn
		if steps++; got.Key == "" {
			return total, steps, nil
		}
		if o = (&boardpb.Erase{Targets: targets, From: got.Key}); between != nil {
			between()
		}
	}
	r.t.Fatalf("the erasure of %v does not end", targets)
	return nil, 0, nil
}

// eraseAsPreviewed fails unless the erasure does what its preview has said.
func (r *queueRig) eraseAsPreviewed(targets ...string) *erase.Preview {
	r.t.Helper()
	r.settle()
	preview, wouldRefuse := erase.PreviewOf(r.board(), everyRole(), targets)
	rev := r.board().Rev()
	tally, _, refused := r.eraseAll(nil, targets...)
	// An item that stays may be parked for its lost input, and a trigger may then post another that a target matches.
	parkedOthers := slices.ContainsFunc(eventsOf(r.board()), func(ev *boardpb.Event) bool {
		return ev.Rev > rev && ev.Kind == boardpb.Kind_KIND_PARK && r.board().Lease(ev.Key) != nil
	})
	if parkedOthers && tally.Purged > preview.Tally.Purged {
		return preview
	}
	if wouldRefuse.GetCode() != refused.GetCode() || wouldRefuse.GetKey() != refused.GetKey() {
		r.t.Fatalf("erase %v: the preview answers %v, and the command %v", targets, wouldRefuse, refused)
	}
	if refused == nil && !proto.Equal(preview.Tally, tally) {
		r.t.Fatalf("erase %v: the preview counts %v, and the command %v", targets, preview.Tally, tally)
	}
	return preview
}

func (r *queueRig) wantNoTextOf(markers ...string) {
	r.t.Helper()
	for _, marker := range markers {
		if r.snapshotHas(marker) {
			r.t.Fatalf("the snapshot still has %s", marker)
		}
	}
}

// allVersions lists the versions of a board's keys by their refs, also the spared ones.
func allVersions(b *state.Board) map[string]*boardpb.Entry {
	all := map[string]*boardpb.Entry{}
	b.Keys("", func(key string, k *state.Key) bool {
		for _, e := range slices.Concat(k.Versions(), b.SparedVersions(key, k.NewestVersion()).Messages()) {
			all[fmt.Sprintf("%s@%d", key, e.Version)] = e
		}
		return true
	})
	return all
}

// An erasingWalk writes a marker of its own into each value, and erases at random.
type erasingWalk struct {
	*queueRig
	*rand.Rand
	markers int
	seen    map[string]int
}

func (w *erasingWalk) pick(choices string) string {
	all := strings.Fields(choices)
	return all[w.IntN(len(all))]
}

func (w *erasingWalk) marker() string {
	w.markers++
	return fmt.Sprintf("marker%04d%s", w.markers, strings.Repeat("x", 2100*(w.IntN(8)/7)))
}

func (w *erasingWalk) anyVersion() string {
	var refs []string
	for ref := range allVersions(w.board()) {
		refs = append(refs, ref)
	}
	slices.Sort(refs)
	return w.pick(strings.Join(refs, " ") + " facts/a@1")
}

func (w *erasingWalk) anyItem() string {
	items := "claims/a claims/b claims/c"
	w.board().Leases("", func(key string, _ *boardpb.Lease) bool { items += " " + key; return true })
	return w.pick(items)
}

func (w *erasingWalk) change() {
	text := w.marker()
	described := fmt.Sprintf(`value: '"%s"' source: "%[2]s" summary: "%[2]s"`, text, text[:10])
	if w.IntN(3) == 0 {
		described += fmt.Sprintf(" cites: %q", w.anyVersion())
	}
	switch key := w.anyItem(); w.pick("append append set set post post work work work retry edit delete purge invalidate") {
	case "append":
		w.do(`append {key: %q unique: true %s}`, w.pick("facts/a facts/b results/w1/list"), described)
	case "set":
		key = w.pick("plan results/w1/list results/w1/shared")
		version, _ := w.board().Key(key).TopVersion(w.board().Schema().Find(key))
		if got := w.do(`set {key: %q if_version: %d %s}`, key, version, described); got.Outcome == boardpb.Outcome_OUTCOME_CONFLICT {
			w.t.Fatalf("a write at the version that a read shows meets %v", got)
		}
	case "post":
		w.do(`enqueue {items {key: %q %s %s}}`, w.pick("claims/a claims/b claims/c claims/d"), described, w.pick(`needs:"claims/a" priority:5 priority:5`))
	case "work":
		w.work(key, text)
	case "retry":
		w.do(`retry_items {items {pattern: %q statuses: [ITEM_STATUS_DONE, ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED]}}`, key)
	case "edit":
		w.do(`edit_items {items {pattern: %q} value: '"%s"'}`, key, text)
	case "delete":
		key = w.pick("plan facts/b results/w1/shared " + key)
		w.do(`delete {key: %q if_version: %d}`, key, w.board().Key(key).NewestVersion())
	case "purge":
		w.do(`purge {pattern: %q state: LEASE_STATE_DONE}`, key)
	case "invalidate":
		ref := w.anyVersion()
		w.do(`invalidate {ref: %q reason: "reason of %s."}`, ref, ref)
	}
	w.settle()
}

func (w *erasingWalk) do(format string, args ...any) *boardpb.Result {
	w.t.Helper()
	c := w.command("tick")
	c.Board, c.Loop, c.Op = "default", w.loop, nil
	op := new(boardpb.Command)
	if err := prototext.Unmarshal(fmt.Appendf(nil, format, args...), op); err != nil {
		w.t.Fatal(err)
	}
	c.Op = op.Op
	return w.apply(c)
}

func (w *erasingWalk) work(key, text string) {
	if !w.board().Lease(key).GetPosted() {
		return
	}
	grant := w.do(`claim {key: %q}`, key)
	if grant.Outcome != boardpb.Outcome_OUTCOME_OK {
		return
	}
	if b := w.board(); b.EntryAt(key, b.Lease(key).PostedVersion) == nil {
		w.t.Fatalf("%s was granted without its input", key)
	}
	held := fmt.Sprintf("key: %q generation: %d", key, grant.Generation)
	for range w.IntN(2) * w.IntN(4) {
		w.do(`set {%s overwrite: true value: '"%s"'}`, held, w.marker())
	}
	switch w.pick("done done done parked held") {
	case "done":
		w.do(`complete {%s result: '"%s"' results_key: %s}`, held, text, w.pick(`"" "" "results/w1/shared" "results/w1/`+key+`"`))
	case "parked":
		w.do(`fail {%s park: true reason: "failed"}`, held)
	}
}

// eraseSome erases a version or a pattern, and checks that its text has gone and that all other versions are equal.
func (w *erasingWalk) eraseSome() {
	targets := []string{w.anyVersion()}
	for w.IntN(3) == 0 {
		targets = append(targets, w.pick(w.anyVersion()+" "+w.anyItem()+" facts/* plan results/** copies/** claims/* claims/*"))
	}
	before, beforeRev := allVersions(w.board()), w.board().Rev()
	preview := w.eraseAsPreviewed(targets...)
	if preview == nil {
		w.seen["refused"]++
		return
	}
	w.seen["copies"] += int(preview.Tally.Withdrawn)
	w.seen["stopped"] += int(preview.Tally.Held)
	w.seen["results"] += int(preview.Tally.PurgedResults)
	after := allVersions(w.board())
	for ref, e := range before {
		isNamed := slices.ContainsFunc(targets, func(text string) bool {
			t, _ := state.ParseTarget(text)
			return text == ref || t.IsPattern() && t.Pattern.Match(e.Key)
		})
		switch mayGo := e.Triggered || e.ForClaim != nil && len(targets) > 1; {
		case e.Deleted:
		case isNamed && !e.Triggered:
			w.wantNoTextOf(string(e.Value[1:11]), "reason of "+ref+".")
			w.seen["erased"]++
		case isNamed && after[ref] != nil && !after[ref].Erased:
			w.t.Fatalf("erase %v has left %v", targets, after[ref])
		case !isNamed && !mayGo && !proto.Equal(e, after[ref]):
			w.t.Fatalf("erase %v has changed %v into %v", targets, e, after[ref])
		}
	}
	w.checkReads()
	w.checkFork(beforeRev)
}

// checkReads compares what is derived from the histories with that of a machine which has loaded them.
func (w *erasingWalk) checkReads() {
	shown := func(b *state.Board) (refs []string) {
		b.NewestFirst(func(c state.Current) bool { refs = append(refs, c.Ref().String()); return true })
		entries, _, _, _ := board.Dump(b, "", 1000, "")
		dumped := make([]string, len(entries))
		for i, e := range entries {
			if dumped[i] = state.EntryRef(e); e.Deleted {
				w.t.Fatalf("a dump shows %v", e)
			}
		}
		if slices.Sort(dumped); !slices.Equal(dumped, slices.Sorted(slices.Values(refs))) {
			w.t.Fatalf("a dump shows %v, and a view %v", dumped, refs)
		}
		return refs
	}
	w.twin = w.restored()
	*machineOf(w.twin).state.Budget() = *machineOf(w.fsm).state.Budget()
	if now, loaded := shown(w.board()), shown(w.twin.View().Board("default")); !slices.Equal(now, loaded) {
		w.t.Fatalf("the board shows %v, and after a restart %v", now, loaded)
	}
	everyBoardReplays(w.t, w.fsm.View())
}

// checkFork wants that nothing which is erased can run or be handed on in a fork of an earlier rev.
func (w *erasingWalk) checkFork(rev uint64) {
	if w.run("board.fork default earlier at=%d", rev).Outcome != boardpb.Outcome_OUTCOME_OK {
		return
	}
	w.settle()
	w.seen["forks"]++
	b := w.fsm.View().Board("earlier")
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		if l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY && b.HeaderAt(key, l.PostedVersion).GetErased() {
			w.t.Fatalf("a fork would run %v", l)
		}
		if board.HandsOn(b, l) && b.HeaderByRef(l.ResultRef).GetErased() {
			w.t.Fatalf("a fork hands on the result of %v", l)
		}
		return true
	})
	everyBoardReplays(w.t, w.fsm.View())
	w.must("board.delete earlier")
}

func TestARandomErasureDoesWhatItsPreviewSaysAndNoMore(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &erasingWalk{queueRig: newRoomyQueue(t), Rand: rand.New(rand.NewPCG(seed, 0)), seen: seen}
			w.must("board.set default history=3 claims/* leased ; copies/** leased ; facts/* append unique ; plan shared ; results/*/** owned")
			for i, on := range []string{`"facts/*"`, `"plan"`, `"claims/*" event: TRIGGER_EVENT_DONE`, `"claims/*" event: TRIGGER_EVENT_PARKED`,
				`"copies/0/*" event: TRIGGER_EVENT_PARKED`, `"facts/*" event: TRIGGER_EVENT_INVALIDATED`} {
				w.must(`op trigger_add {name: "t%d" post: "copies/%[1]d/" on: %s}`, i, on)
			}
			if seed%2 == 1 {
				inSmallSteps(w.fsm)
			}
			for step := range 160 {
				if w.change(); step%8 == 7 {
					w.eraseSome()
				}
			}
		})
	}
	for _, what := range strings.Fields("erased copies stopped results forks") {
		if seen[what] < 5 {
			t.Errorf("the walks have too few of %s: %v", what, seen)
		}
	}
}

func TestAnErasureFindsTheCopiesThatAreMadeBetweenItsSteps(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op trigger_add {name: "t" post: "claims/copy-" on: "facts/*"}`)
	write := func() { r.must(`append facts/a "secret"`) }
	for range 30 {
		write()
	}
	inSmallSteps(r.fsm)
	late := 0
	tally, steps, _ := r.eraseAll(func() {
		if r.settle(); r.board().Key("facts/a") != nil && late < 80 { // their refs come before the cursor, as 100 does before 20
			late++
			write()
		}
	}, "facts/a")
	r.wantNoTextOf("secret")
	if late < 10 || tally.Withdrawn != uint64(30+late) {
		t.Errorf("%d steps have erased %d copies of %d", steps, tally.Withdrawn, 30+late)
	}
}

func TestAnErasureFindsTheCopiesOfWhatTheBoardHasLost(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("board.set default history=1 claims/* leased ; copies/* leased ; plan shared")
	r.must(`op trigger_add {name: "a" post: "copies/a-" on: "plan"}`)
	r.must(`op trigger_add {name: "b" post: "copies/b-" on: "claims/*" event: TRIGGER_EVENT_DONE}`)
	r.must(`set plan "first secret"`)
	r.must(`set plan "public" if=1`)
	r.must(`set claims/acme 1`)
	r.must(`complete claims/acme gen=%d result="second secret"`, r.must("claim claims/acme 10s").Generation)
	r.must(`op purge {pattern: "claims/*" state: LEASE_STATE_DONE}`)
	if preview := r.eraseAsPreviewed("plan@1", "claims/a*"); preview == nil || preview.Tally.Withdrawn != 2 {
		t.Fatalf("the preview is %v", preview)
	}
	r.wantNoTextOf("secret")
}

func TestAnErasureGivesUpTheItemsThatTriggersOwe(t *testing.T) {
	for _, level := range []uint32{state.Level4, MaxLevel} { // no index has the firings of the older level
		r := newRoomyQueueAt(t, level)
		r.must(`op trigger_add {name: "t" post: "claims/copy-" on: "claims/*" event: TRIGGER_EVENT_DONE}`)
		r.must(`set claims/a 1`)
		grant := r.must("claim claims/a 10s")
		r.must("board.set default max_board=4096 claims/* leased ; facts/** append")
		for r.run(`append facts/filler "%0100d"`, 0).Outcome == boardpb.Outcome_OUTCOME_OK {
		}
		r.must(`complete claims/a gen=%d result="secret"`, grant.Generation)
		r.do(levelOf(MaxLevel))
		if preview := r.eraseAsPreviewed("claims/a@2"); preview.Tally.Withdrawn != 1 || r.board().OwedItems(everything()) > 0 {
			t.Errorf("level %d: the preview counts %v", level, preview.Tally)
		}
		r.wantNoTextOf("secret")
	}
}

func everything() state.Pattern {
	p, _ := state.ParsePattern("**")
	return p
}

func TestAnErasedKeyLeavesAMarkOnlyWhileSomethingRestsOnIt(t *testing.T) {
	r := newRoomyQueue(t)
	for i := range 20 {
		r.must(`append facts/acme/%d "secret"`, i)
		r.must(`append facts/acme/notes "secret" cites=facts/acme/%d`, i)
		r.must(`invalidate facts/acme/%d reason="secret"`, i)
	}
	r.must(`append facts/report "stays" cites=facts/acme/notes@3`)
	if preview := r.eraseAsPreviewed("facts/acme/**"); !slices.Equal(preview.Staying, []string{"facts/report@1"}) {
		t.Errorf("the preview names %v", preview.Staying)
	}
	r.wantNoTextOf("secret")
	b := r.board()
	if rests := b.Mark(b.EntryAt("facts/report", 1)).GetRestsOn(); b.Invalidations() != 2 || len(rests) != 2 {
		t.Errorf("the board has %d marks, and the report rests on %v", b.Invalidations(), rests)
	}
	r.must("delete facts/report")
	if n := r.board().Invalidations(); n > 0 {
		t.Errorf("%d marks have outlasted the report", n)
	}
}

func TestWhatWasMadeFromAnErasedItemIsOutdated(t *testing.T) {
	for _, target := range []string{"claims/part", "claims/part@2", "claims/part@1"} {
		r := newRoomyQueue(t)
		r.must(`op enqueue {items {key: "claims/part" value: "1"} items {key: "claims/needs" value: "1" needs: "claims/part"}
			items {key: "claims/after" value: "1" after: "claims/p*"} items {key: "claims/last" value: "1" needs: "claims/needs"}}`)
		for _, key := range []string{"claims/part", "claims/needs", "claims/after", "claims/last"} {
			r.must(`complete %s gen=%d result="result"`, key, r.must("claim %s 10s", key).Generation)
		}
		r.eraseAsPreviewed(target)
		for _, key := range []string{"claims/needs", "claims/after", "claims/last"} {
			r.wantStanding(key, lineage.Outdated)
		}
	}
}

func TestAJobThatHasBegunWithAnErasedResultIsOutdated(t *testing.T) {
	for _, link := range []string{`needs: "claims/part"`, `after: "claims/part"`, `after: "claims/pa*"`, "wait"} {
		r := withParent(t, "")
		if link == "wait" {
			r.postChild("claims/part", "")
			r.finishItem("claims/part")
			r.wantWait(`items: "claims/part"`, "part:done7")
		} else {
			r.must("release claims/p gen=1")
			r.must("enqueue claims/part 1")
			r.must(`op edit_items {items {pattern: "claims/p"} %s}}`, strings.Replace(link, ":", " {keys:", 1))
			r.finishItem("claims/part")
			r.must("claim claims/p")
		}
		r.eraseAsPreviewed("claims/part")
		r.must(`op complete {%s result: "1"}`, r.leaseOfParent())
		if standing := lineage.StandingOf(r.board().Lease("claims/p")); standing != lineage.Outdated {
			t.Errorf("%s: the result has the standing %v", link, standing)
		}
	}
}

func TestWhatCitesAnErasedRecordOfAnyKindIsFlagged(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op trigger_add {name: "t" post: "claims/answer-" on: "*" event: TRIGGER_EVENT_QUESTION}`)
	r.must(`op post {content: "secret" no_parent: true to: "human"}`)
	r.must(`op file_create {path: "/shared_memory/a.md" text: "secret"}`)
	r.must(`op phase_define {phases {id: "p"}}`)
	r.must(`op phase_write {phase: "p" patch: '{"a":"secret"}' version_read: 0 generation: %d}`, r.must(`op phase_lock {phase: "p"}`).Generation)
	r.must(`set results/w1/gone "secret"`)
	r.must(`set claims/a 1`)
	r.must(`claim claims/a`)
	for i, cited := range []string{"msg:1", "file:f-1@1", "phase:p@1", "lease:claims/a#1", "kv:results/w1/gone@1"} {
		key, target := fmt.Sprint("facts/", i), strings.FieldsFunc(strings.TrimPrefix(cited, "lease:"), func(c rune) bool { return c == '@' || c == '#' })[0]
		citing := fmt.Sprintf("%s@%d", key, r.must(`op append {key: %q value: "1" cites: %q}`, key, cited).Version)
		if target == "kv:results/w1/gone" { // the erasure then only sets a mark
			r.must(`op purge {pattern: "results/w1/gone" state: LEASE_STATE_DONE}`)
		}
		preview := r.eraseAsPreviewed(target)
		b := r.board()
		if rests := b.Mark(b.EntryByRef(citing)).GetRestsOn(); !slices.Equal(rests, []string{cited}) || !slices.Contains(preview.Staying, citing) {
			t.Errorf("erase %s: %s rests on %v, and the preview names %v", target, key, rests, preview.Staying)
		}
		everyBoardReplays(t, r.fsm.View())
	}
	r.wantNoTextOf("secret")
}

// An agent may have read a record before its erasure, and cite it afterwards.
func TestALaterCitationOfAnErasedRecordIsRefusedOrFlagged(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op post {content: "secret" no_parent: true}`)
	r.must(`op file_create {path: "/shared_memory/a.md" text: "secret"}`)
	r.must(`op phase_define {phases {id: "p"}}`)
	r.must(`op phase_write {phase: "p" patch: '{"a":"secret"}' version_read: 0}`)
	r.must(`set results/w1/version "secret"`)
	r.must(`set results/w1/key "secret"`)
	r.eraseAsPreviewed("msg:1", "file:f-1", "phase:p", "results/w1/version@1", "results/w1/key")
	for _, cited := range []string{"msg:1", "file:f-1@1", "phase:p@1", "kv:results/w1/version@1", "kv:results/w1/key@1"} {
		got := r.run(`op append {key: "facts/a" value: "1" cites: %q}`, cited)
		if b := r.board(); got.Code != boardpb.Code_CODE_NOT_FOUND && len(b.Mark(b.EntryAt("facts/a", got.Version)).GetRestsOn()) == 0 {
			t.Errorf("a citation of %s is answered %v, and is not flagged", cited, got)
		}
	}
}

func TestAPromptDoesNotCallAnErasedMessageInvalidated(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op post {content: "secret" no_parent: true}`)
	r.eraseAsPreviewed("msg:1")
	b := r.board()
	text, refused := view.Said(b, []view.Saying{{Message: b.Message(1).Message, Mark: b.Mark(b.EntryByRef("msg:1"))}}, false, "")
	if refused != nil || strings.Contains(text, "invalidated") {
		t.Errorf("the prompt is %q, %v", text, refused)
	}
}

// BenchmarkPreviewAndErase has 1,000 cited keys among others.
func BenchmarkPreviewAndErase(b *testing.B) {
	for _, records := range []int{25_000, 250_000} {
		r := newRoomyQueue(b)
		for i := range records {
			r.must(`append facts/others/%d 1 cites=%s`, i, strings.Repeat("facts/others/0", min(i, 1)))
		}
		write := func() {
			for i := range 1000 {
				r.must(`append facts/acme/%d "secret"`, i)
				r.must(`append facts/reports/%d 1 cites=facts/acme/%[1]d`, i)
			}
		}
		write()
		b.Run(fmt.Sprint("preview/", records), func(b *testing.B) {
			for b.Loop() {
				erase.PreviewOf(r.board(), everyRole(), []string{"facts/acme/*"})
			}
		})
		r.eraseAll(nil, "facts/acme/*") // the first erasure indexes the feed
		b.Run(fmt.Sprint("erase/", records), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				write()
				b.StartTimer()
				r.eraseAll(nil, "facts/acme/*")
			}
		})
	}
}

func TestAnErasedVersionLetsGoOfItsFiles(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op trigger_add {name: "t" post: "claims/copy-" on: "facts/*"}`)
	r.storeFile(1)
	r.storeFile(2)
	r.must(`op append {key: "facts/a" value: "1" attachments FILE(1)}`)
	r.must(`op append {key: "facts/a" value: "2" attachments FILE(2)}`)
	r.eraseAsPreviewed("facts/a@1")
	if left := r.sweep(); left != 1 {
		t.Errorf("%d files are left", left)
	}
	everyBoardReplays(t, r.fsm.View())
}
