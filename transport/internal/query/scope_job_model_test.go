package query

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// The model runs the job of jobs/a/1 on two boards. On the busy one, its worker also serves other groups, under the same name and
// partly in the same loop. On the quiet one, nothing exists outside the job's scope but the group c, whose texts differ, and whose
// records a trigger copies into the job's group. The job sends every operation and query that the protocol has, with random fields,
// and watches. Its searches use an index on the busy board, and scan the quiet one.

// twin is one of the two boards.
type twin struct {
	*testing.T
	machine *fsm.FSM
	indexed *searchRig // nil if searches scan
}

type jobModel struct {
	*testing.T
	rand        *rand.Rand
	busy, quiet twin
	now         int64
	loop, other string // the job's loop, and another one of its worker
	job         *boardpb.Actor
	worked      map[string]int // how often each operation and query was accepted

	listed   []string // by outside, when the busy board had the digest listedAt
	listedAt [16]byte
}

const (
	modelWorker = `actor {principal: "w" roles: [ROLE_WORKER, ROLE_ORCHESTRATOR, ROLE_OPERATOR]} `
	modelItem   = "jobs/a/1"

	// allowedForJobs repeats the two lists, so that nobody lets a job do more by accident, and so that the walk is known to get somewhere.
	allowedForJobs = `set append delete txn invalidate enqueue heartbeat release complete fail work_batch report store_steps add_counts
		wait_for repeat_children lend_budget cancel_items retry_items edit_items mark_read wait_cancel forget_lanes emit
		get history content attachments list dump diff search find view news describe rules loop_status leases queue results why tree steps waits
		logs review follow`
)

func (w twin) apply(now int64, c *boardpb.Command) *boardpb.Result {
	c = proto.CloneOf(c)
	c.Entropy = uint64(now)
	data, _ := proto.Marshal(&boardpb.Batch{Format: state.Format, Stamp: &boardpb.Stamp{Term: 1, TMs: now, WallMs: now}, Commands: []*boardpb.Command{c}})
	r := w.machine.Apply(&raft.Log{Index: w.machine.View().Applied() + 1, Term: 1, Data: data}).(*fsm.Applied).Results[0]
	if NeedsMarks(r) {
		r = proto.CloneOf(r)
		AddMarks(w.machine.View().Board(c.Board).For(c.Actor), r)
	}
	return r
}

func (w twin) read(actor *boardpb.Actor, request *wirepb.ReadRequest) *wirepb.ReadResponse {
	answer, view := new(wirepb.ReadResponse), w.machine.View()
	if _, answer.Failure = CheckRead(request); answer.Failure == nil {
		answer.Failure = MayRead(view, actor, request)
	}
	if answer.Failure == nil {
		read := func(ctx context.Context, view *state.View) {
			answer.Failure = Answer(ctx, view.Board(request.Board).For(actor), actor, request, answer)
		}
		if w.indexed == nil || !Ranks(request) {
			read(w.Context(), view)
		} else {
			w.indexed.whenReady(actor, request, read)
		}
	}
	return proto.CloneOf(answer)
}

func (m *jobModel) parse(format string, args ...any) *boardpb.Command {
	m.Helper()
	c := new(boardpb.Command)
	if err := prototext.Unmarshal(fmt.Appendf(nil, format, args...), c); err != nil {
		m.Fatal(err)
	}
	return c
}

// onBoth sends a command of the worker that must succeed.
func (m *jobModel) onBoth(format string, args ...any) (r *boardpb.Result) {
	m.Helper()
	m.now++
	for _, w := range []twin{m.busy, m.quiet} {
		if r = w.apply(m.now, m.parse(format, args...)); r.Outcome != boardpb.Outcome_OUTCOME_OK {
			m.Fatalf("%s: %v", format, r)
		}
	}
	return r
}

func newJobModel(t *testing.T, seed uint64, worked map[string]int) *jobModel {
	m := &jobModel{T: t, rand: rand.New(rand.NewPCG(seed, 1)), worked: worked,
		busy: twin{t, fsm.New(fsm.Options{}), nil}, quiet: twin{t, fsm.New(fsm.Options{}), nil}}
	m.busy.indexed = newSearchRig(t, m.busy.machine, "b")
	const on = modelWorker + `board: "b" `
	m.onBoth(`actor {principal: "system"} level {level: %d}`, boardpb.MaxLevel)
	m.onBoth(modelWorker + `board_create {name: "b" settings {namespaces {pattern: "jobs/**" mode: MODE_LEASED}
		namespaces {pattern: "findings/**" mode: MODE_APPEND} namespaces {pattern: "notes/**" mode: MODE_SHARED}}}`)
	m.loop, m.other = m.onBoth(on+`loop_open {ttl_ms: 600000}`).Loop, m.onBoth(on+`loop_open {ttl_ms: 600000}`).Loop
	m.onBoth(on + `queue_set {pattern: "jobs/**" max_running: 1000}`)
	m.onBoth(on + `queue_set {pattern: "jobs/*/**" each: true max_running: 5 budgets {name: "usd" limit: 5} per_job {name: "usd" value: 0.5}}`)
	m.onBoth(on + `enqueue {items {key: "jobs/a/1" value: "\"red\""} items {key: "jobs/a/2" value: "2"} items {key: "jobs/a/3" value: "3"}}`)
	m.onBoth(on + `append {key: "findings/a/x" value: "\"red fox\""}`)
	if seed%2 == 1 { // a board without triggers takes other paths
		m.addTriggers()
	}
	for _, key := range []string{modelItem, "jobs/a/2"} { // the same loop holds another item of the group
		m.onBoth(on+`loop: %q claim {key: %q duration_ms: 600000}`, m.loop, key)
	}
	token := boardpb.JobToken("b", modelItem, "secret")
	scope := m.parse(on+`loop: %q scope_lease {key: %q generation: 1 pattern: "jobs/*/**" scope: ["findings/{group}/**", "notes/*/{group}"]}`, m.loop, modelItem)
	scope.GetScopeLease().SecretSum = boardpb.SumOfJobToken(token)
	m.onBoth("%s", prototext.Format(scope))
	m.job = m.busy.machine.View().JobActor(token)
	return m
}

func pick[T any](m *jobModel, from ...T) T { return from[m.rand.IntN(len(from))] }

func (m *jobModel) words() string {
	return fmt.Sprint(pick(m, "red", "green", "blue"), " ", pick(m, "fox", "owl", "elk"))
}

// workOutside changes the busy board beyond the job's scope. Many of these commands are refused, which leaves traces too.
func (m *jobModel) workOutside() {
	group := pick(m, "a-b", "b")
	item, finding := fmt.Sprintf("jobs/%s/%d", group, 1+m.rand.IntN(3)), "findings/"+group+"/x"
	generation := m.busy.machine.View().Board("b").Lease(item).GetGeneration()
	held := fmt.Sprintf("key: %q generation: %d", item, generation)
	op := pick(m,
		fmt.Sprintf(`enqueue {items {key: %q value: "\"%s\""} backlog {id: "list" total: 2}}`, item, m.words()),
		fmt.Sprintf(`claim {key: %q duration_ms: 600000}`, item),
		fmt.Sprintf(`complete {%s result: "\"%s\""}`, held, m.words()),
		fmt.Sprintf(`fail {%s reason: "outside" park: true}`, held),
		fmt.Sprintf(`add_counts {%s counts {name: "usd" value: 1}}`, held),
		fmt.Sprintf(`cancel_items {items {keys: %q}}`, item),
		fmt.Sprintf(`retry_items {items {keys: %q}}`, item),
		fmt.Sprintf(`append {key: %q value: "\"%s\"" cites: "findings/a/x@1"}`, finding, m.words()),
		fmt.Sprintf(`invalidate {ref: "%s@1" reason: "outside"}`, finding),
		fmt.Sprintf(`set {key: "notes/n/%s" value: "\"%s\"" overwrite: true}`, group, m.words()),
		fmt.Sprintf(`post {content: %q no_parent: true}`, m.words()),
		fmt.Sprintf(`file_create {path: "/shared_memory/%s" text: %q}`, group, m.words()),
		`claim_next {pattern: "jobs/none/*" wait_ms: 60000}`,
		`lock_paths {paths: "src"}`)
	m.onBusy(op)
}

func (m *jobModel) onBusy(op string) {
	m.now++
	r := m.busy.apply(m.now, m.parse(modelWorker+`board: "b" loop: %q idempotency_key: %q %s`, pick(m, m.loop, m.other), m.idempotencyKey(), op))
	if name, _, _ := strings.Cut(op, " "); r.Outcome == boardpb.Outcome_OUTCOME_OK {
		m.worked["outside "+name]++
	}
	m.quiet.apply(m.now, m.parse(`actor {principal: "system"} tick {}`))
	m.evenRevs()
}

// evenRevs lets the board with the lower rev catch up, because a trigger names its items after the rev.
func (m *jobModel) evenRevs() {
	rev := func(w twin) uint64 { return w.machine.View().Board("b").Rev() }
	for rev(m.quiet) != rev(m.busy) {
		behind := m.quiet
		if rev(m.busy) < rev(m.quiet) { // the note of a refusal takes a rev, and the busy board drops some of those
			behind = m.busy
		}
		r := behind.apply(m.now, m.parse(modelWorker+`board: "b" queue_set {pattern: "jobs/none/*" max_running: %d}`, rev(behind)))
		if r.Outcome != boardpb.Outcome_OUTCOME_OK {
			m.Fatal(r)
		}
	}
}

func (m *jobModel) idempotencyKey() string {
	return pick(m, "", "", "", fmt.Sprint("k", m.rand.IntN(8)))
}

func (m *jobModel) key() string {
	if m.rand.IntN(4) == 0 {
		return pick(m, "jobs/b/1", "jobs/a-b/2", "findings/b/x", "findings/a-b/x", "notes/n/b", "lock:src", "msg:1", "/shared_memory/b")
	}
	return pick(m, modelItem, modelItem, modelItem, modelItem, "jobs/a/2", "jobs/a/3", "jobs/a/4", "findings/a/x", "notes/n/a", m.triggeredItem())
}

func (m *jobModel) text(field string) string {
	switch field {
	case "pattern", "patterns", "subscribe", "pinned", "namespace":
		return pick(m, "**", "jobs/**", "jobs/*/**", "jobs/a*/**", "jobs/*/1", "findings/**", "notes/**", "jobs/a/**", "jobs/a/**", "jobs/a/*", "findings/a/**", "notes/*/a", m.key())
	case "prefix":
		return pick(m, "", "jobs", "findings/", "findings/a", "findings/b", "notes/n", "notes/n/b")
	case "cites", "ref":
		return m.key() + "@1"
	case "loop", "loops", "held_by", "parent_loop":
		return pick(m, m.loop, m.loop, m.other)
	case "text", "about", "reason", "summary", "note", "progress":
		return m.words()
	case "name", "names", "step", "id", "nonce", "assignee":
		return pick(m, "list", "abcdef12")
	case "idempotency_key":
		return fmt.Sprint("k", m.rand.IntN(8))
	case "group", "after":
		return pick(m, "a", "a-b", "b", m.key())
	case "items":
		return pick(m, "jobs/a/3", "jobs/a/3", "jobs/b/1", "jobs/**")
	case "status":
		return pick(m, "held", "ready", "done", "parked")
	case "board":
		return "b"
	}
	return m.key()
}

// fill gives a message random fields. It nearly always sets those without which few calls are well formed.
func (m *jobModel) fill(to protoreflect.Message, depth int) {
	if to.Descriptor().Oneofs().ByName("op") != nil { // a member of a txn, or a step of a batch
		m.fillArm(to, "op")
		return
	}
	fields := to.Descriptor().Fields()
	for i := range fields.Len() {
		d := fields.Get(i)
		isUsual := slices.Contains([]protoreflect.Name{"key", "generation", "value", "pattern", "items", "ref", "name", "steps", "ops", "counts", "attempts",
			"overwrite", "pieces", "idempotency_key", "text", "loop", "nonce"}, d.Name())
		isChosen := isUsual && m.rand.IntN(8) > 0 || m.rand.IntN(12) == 0
		isArm := d.ContainingOneof() != nil && !d.HasOptionalKeyword()
		if isArm {
			isChosen = m.rand.IntN(d.ContainingOneof().Fields().Len()) < 2
		}
		isRev := strings.HasSuffix(string(d.Name()), "rev") || d.Name() == "posted_before" // the two boards count differently
		switch {
		case !isChosen, isRev, d.IsMap(), d.Message() != nil && depth == 0:
		case d.IsList():
			list := to.Mutable(d).List()
			list.Append(m.value(d, list.NewElement(), depth))
		default:
			to.Set(d, m.value(d, to.NewField(d), depth))
		}
	}
}

func (m *jobModel) value(d protoreflect.FieldDescriptor, empty protoreflect.Value, depth int) protoreflect.Value {
	n := pick(m, 1, 1, 1, 2)
	switch d.Kind() {
	case protoreflect.MessageKind:
		m.fill(empty.Message(), depth-1)
		return empty
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(m.text(string(d.Name())))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(fmt.Appendf(nil, "%q", m.words()))
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(true)
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(d.Enum().Values().Get(m.rand.IntN(d.Enum().Values().Len())).Number())
	case protoreflect.Uint32Kind:
		return protoreflect.ValueOfUint32(uint32(n))
	case protoreflect.Uint64Kind:
		return protoreflect.ValueOfUint64(uint64(n))
	case protoreflect.Int64Kind:
		return protoreflect.ValueOfInt64(int64(n) * 60_000)
	case protoreflect.DoubleKind:
		return protoreflect.ValueOfFloat64(float64(n))
	}
	return empty
}

// fillArm sets one arm of a oneof. It prefers those that a job may use, since the others are refused whatever they hold.
func (m *jobModel) fillArm(to protoreflect.Message, oneof protoreflect.Name) string {
	arms := to.Descriptor().Oneofs().ByName(oneof).Fields()
	arm := arms.Get(m.rand.IntN(arms.Len()))
	for tries := 4; tries > 0 && !strings.Contains(allowedForJobs, string(arm.Name())); tries-- {
		arm = arms.Get(m.rand.IntN(arms.Len()))
	}
	m.fill(to.Mutable(arm).Message(), 3)
	return string(arm.Name())
}

// revsInText matches the board's counters in a text.
var revsInText = regexp.MustCompile(`(rev|revision)(s?[ =]"?)\d+`)

// withoutRevs clears what counts the commits or the posts of the whole board, and the length of a text that shows a rev.
func withoutRevs(in protoreflect.Message) {
	in.Range(func(d protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch name := string(d.Name()); {
		case strings.HasSuffix(name, "rev"), strings.HasSuffix(name, "_pos"), name == "posted_before", name == "child_of", name == "tokens", name == "cursor":
			in.Clear(d)
		case d.IsList() && d.Message() != nil:
			for i := range v.List().Len() {
				withoutRevs(v.List().Get(i).Message())
			}
		case d.IsList() || d.IsMap():
		case d.Message() != nil:
			withoutRevs(v.Message())
		case d.Kind() == protoreflect.StringKind:
			in.Set(d, protoreflect.ValueOfString(revsInText.ReplaceAllString(v.String(), "$1")))
		}
		return true
	})
}

func (m *jobModel) wantSame(request, busy, quiet proto.Message) {
	m.Helper()
	busy, quiet = proto.Clone(busy), proto.Clone(quiet)
	withoutRevs(busy.ProtoReflect())
	withoutRevs(quiet.ProtoReflect())
	if !proto.Equal(busy, quiet) {
		m.Fatalf("the answer to %v tells of other keys (-quiet +busy):\n%s", request, cmp.Diff(prototext.Format(quiet), prototext.Format(busy)))
	}
}

// outside lists the records of the busy board that the job must not change.
func (m *jobModel) outside() []string {
	if digest := m.busy.machine.View().Board("b").Digest(); digest != m.listedAt {
		m.listed, m.listedAt = m.listOutside(), digest
	}
	view := m.busy.machine.View()
	return append(slices.Clip(m.listed), fmt.Sprint(view.BoardNames(), view.Cluster().Credentials, view.Cluster().Nodes))
}

func (m *jobModel) listOutside() (records []string) {
	view := m.busy.machine.View()
	scope := state.ScopeOf(view.Cluster(), m.job)
	_ = view.Board("b").Export(func(r *boardpb.SnapshotRecord) error {
		arm := r.ProtoReflect().WhichOneof(r.ProtoReflect().Descriptor().Oneofs().ByName("record"))
		record := r.ProtoReflect().Get(arm).Message().Interface()
		isJobs := false
		switch v := record.(type) {
		case *boardpb.BoardHead:
			record = v.Settings
		case *boardpb.Loop: // its number of leases and its news follow the job's own
			if v.Id == m.loop {
				record = &boardpb.Loop{Floor: v.Floor, State: v.State, TtlMs: v.TtlMs}
			}
		case *boardpb.Kept:
			isJobs = strings.HasPrefix(v.Id, state.Requester(m.job)+"!") && v.Id[1] != '!'
		case *boardpb.Invalidation:
			isJobs = !scope.HidesName(v.Ref)
		case *boardpb.Ancestry:
			isJobs = !scope.HidesName(v.Ref)
		case *boardpb.QueueRule: // a shared rule counts the job's work too
			if isJobs = scope.Covers(v.Pattern); arm.Name() != "group_rule" {
				record = &boardpb.QueueRule{Pattern: v.Pattern, Paused: v.Paused, MaxRunning: v.MaxRunning}
			}
		case *boardpb.Trigger: // it counts the items that the job's writes have set off
			record = &boardpb.Trigger{Name: v.Name, On: v.On, Post: v.Post, Event: v.Event, MaxDepth: v.MaxDepth}
		case *boardpb.FollowUp: // of a change of many items, which delays all claims for a moment
			isJobs = v.GetCommand().GetActor().GetJob() != nil
		case *boardpb.GroupTurn:
			isJobs = strings.HasSuffix(v.Id, " a")
		case *boardpb.Event: // a refusal is noted under the job's name
			isJobs = v.Key == "" || scope.Reaches(v.Key) || strings.HasPrefix(v.Key, "kv:") && !scope.HidesName(v.Key)
		case interface{ GetKey() string }:
			isJobs = scope.Reaches(v.GetKey())
		default:
			isJobs = slices.Contains([]protoreflect.Name{"digest", "usage", "note_rate", "failure_streak", "pattern_runs", "removed"}, arm.Name())
		}
		if data, _ := (proto.MarshalOptions{Deterministic: true}).Marshal(record); !isJobs {
			records = append(records, string(arm.Name())+" "+string(data))
		}
		return nil
	})
	return records
}

func (m *jobModel) runs() bool { return board.JobEnded(m.busy.machine.View(), m.job) == nil }

func (m *jobModel) command() {
	c := &boardpb.Command{Board: "b", Actor: m.job, Loop: pick(m, m.loop, m.loop, m.loop, m.loop, "", m.other), IdempotencyKey: m.idempotencyKey()}
	name := m.fillArm(c.ProtoReflect(), "op")
	switch m.rand.IntN(24) {
	case 0:
		c.Board, c.Loop = state.ClusterBoard, ""
	case 1:
		c.Seq, c.Floor, c.IdempotencyKey = 5, 5, ""
	case 2, 3, 4, 5:
		c.IdempotencyKey = fmt.Sprintf("%s%024x:%012x", state.LanePrefix, m.rand.IntN(3), m.now)
	case 6:
		c.WithReport = new(boardpb.Report)
		m.fill(c.WithReport.ProtoReflect(), 2)
	}
	if c.GetLead() != nil { // a node refuses it before the log
		return
	}
	ran, before, digest := m.runs(), m.outside(), m.busy.machine.View().Board("b").Digest()
	sibling := m.busy.machine.View().Board("b").Lease("jobs/a/2")
	m.now++
	r, quiet := m.busy.apply(m.now, c), m.quiet.apply(m.now, c)
	steers := strings.HasSuffix(name, "_items")
	if steers { // the version in its answer is a rev
		r.Version, quiet.Version = 0, 0
	}
	m.wantSame(c, r, quiet)
	defer m.evenRevs()
	if after := m.outside(); !slices.Equal(before, after) {
		m.Fatalf("%v changed what is beyond the job's scope:\n%s", c, cmp.Diff(before, after))
	}
	b := m.busy.machine.View().Board("b")
	if !steers && sibling.GetLoop() != "" && sibling.GetExpiresTMs() != b.Lease("jobs/a/2").GetExpiresTMs() {
		m.Fatalf("%v changed another lease", c)
	}
	if !ran && (r.Code != boardpb.Code_CODE_UNAUTHENTICATED || b.Digest() != digest) {
		m.Fatalf("after the lease, %v was answered with %v", c, r)
	}
	if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		m.worked[name]++
	}
}

func (m *jobModel) query() {
	request := &wirepb.ReadRequest{Board: "b", Loop: pick(m, "", "", "", m.loop, m.loop, m.other)}
	name := m.fillArm(request.ProtoReflect(), "query")
	answer := m.busy.read(m.job, request)
	m.wantSame(request, answer, m.quiet.read(m.job, request))
	if !m.runs() && (answer.Answer != nil || answer.Failure == nil) {
		m.Fatalf("after the lease, %v was answered with %v", request, answer)
	}
	if answer.Failure == nil {
		m.worked[name]++
	}
	if strings.Contains(answer.String(), `withheld\":true`) {
		m.worked["withheld read"]++
	}
}

// beNeededOutside lets items of another group wait for those of the job. Reads must not show that. A command may have to spare what
// they need, so the boards part with the first one, and its answer must then only not name them.
func (m *jobModel) beNeededOutside() {
	for i, wait := range []string{`needs: "jobs/a/1"`, `needs: "jobs/a/3"`, `needs: "jobs/a/3"`, `needs: "jobs/a/4"`, `after: "jobs/a/3"`, `after: "jobs/a/*"`} {
		m.onBusy(fmt.Sprintf(`enqueue {items {key: "jobs/b/waiter%d" value: "1" %s}}`, i, wait))
	}
	for range 400 {
		m.query()
	}
	m.watch()
	commands := []*boardpb.Command{m.parse(`delete {key: "jobs/a/1" generation: 1}`)}
	for range 200 {
		c := new(boardpb.Command)
		if m.fillArm(c.ProtoReflect(), "op"); c.GetLead() == nil {
			commands = append(commands, c)
		}
	}
	for _, c := range commands {
		c.Board, c.Actor, c.Loop = "b", m.job, m.loop
		m.now++
		r := m.busy.apply(m.now, c)
		if strings.Contains(r.String(), "waiter") {
			m.Fatalf("the answer to %v names another group's item: %v", c, r)
		}
		if r.Field == "needed" {
			m.worked["needed outside"]++
		}
	}
}

// wantNothingLeft checks that the board keeps neither the credential of an ended job, nor the answers that only its clients could ask for.
func (m *jobModel) wantNothingLeft() {
	_ = m.busy.machine.View().Board("b").Export(func(r *boardpb.SnapshotRecord) error {
		if r.GetLeaseScope() != nil || strings.HasPrefix(r.GetKept().GetId(), state.Requester(m.job)+"!"+state.LanePrefix) {
			m.Fatalf("the job has left %v", r)
		}
		return nil
	})
}

func TestAJobsCredentialReadsAndChangesNothingOutsideItsScope(t *testing.T) {
	synctest.Test(t, walkJobModel) // some answers read the clock
}

func walkJobModel(t *testing.T) {
	worked := map[string]int{}
	want := append(strings.Fields(allowedForJobs), "watch", "search by index", "withheld event", "withheld read", "needed outside")
	isMissing := func(name string) bool { return worked[name] == 0 }
	// A new field of the protocol changes the walk, so it goes on until everything has succeeded once.
	for seed := uint64(0); seed < 30 || seed < 300 && slices.ContainsFunc(want, isMissing); seed++ {
		m := newJobModel(t, seed, worked)
		for range 30 {
			m.workOutside()
		}
		steps := 200
		if seed%3 == 2 {
			steps = 20 // so that the job is likely to be running still
		}
		for step := 0; step < steps && m.runs(); step++ {
			if step%10 == 0 {
				for range 8 {
					m.workOutside()
				}
				m.workInGroupC()
				m.watch()
			}
			m.command()
			m.query()
			m.query()
		}
		if seed%3 == 2 && m.runs() {
			m.beNeededOutside()
			continue
		}
		if m.runs() {
			m.onBoth(modelWorker+`board: "b" loop: %q %s`, m.loop, pick(m, `release {key: "jobs/a/1" generation: 1}`, `force_release {key: "jobs/a/1"}`,
				`erase {targets: "jobs/a/**"}`, `loop_close {}`))
		}
		for _, w := range []twin{m.busy, m.quiet} { // if the item is free, its next attempt must not revive the credential
			w.apply(m.now, m.parse(modelWorker+`board: "b" loop: %q claim {key: %q}`, m.other, modelItem))
		}
		if m.runs() {
			t.Fatalf("seed %d: the credential outlives its lease: %v", seed, m.busy.machine.View().Board("b").Lease(modelItem))
		}
		m.wantNothingLeft()
		for range 10 {
			m.command()
			m.query()
			m.watch()
		}
		_, searches := m.busy.indexed.indexes.Usage()
		worked["search by index"] += int(searches[byIndex])
	}
	for name := range worked {
		if !slices.Contains(want, name) && !strings.HasPrefix(name, "outside ") {
			t.Errorf("a job could use %s", name)
		}
	}
	for _, name := range append(want, "outside post", "outside file_create", "outside lock_paths", "outside complete", "outside invalidate") {
		if isMissing(name) {
			t.Errorf("%s never succeeded", name)
		}
	}
}
