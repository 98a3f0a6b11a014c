package query

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	"raftboard/fsm/journal"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	"raftboard/node/valuefile/memfile"
	"raftboard/transport/internal/rank"
	wirepb "raftboard/transport/pb"
)

// A searchRig is a state machine with the indexes of its node.
type searchRig struct {
	t       testing.TB
	machine *fsm.FSM
	indexes *Indexes
	board   string
}

func newSearchRig(t testing.TB, machine *fsm.FSM, board string) *searchRig {
	host := Host{Installing: func() bool { return false }, Create: IndexFilesIn(t.TempDir()), Spare: func() int { return math.MaxInt },
		Grew: func(int64) {}, Warn: func(message string, pairs ...any) { t.Log(message, pairs) }}
	r := &searchRig{t, machine, NewIndexes(host), board}
	t.Cleanup(r.close)
	r.indexes.Survives = func(do func() *boardpb.Result) *boardpb.Result { return do() }
	return r
}

func (r *searchRig) close() {
	ended, end := context.WithCancel(context.Background())
	end()
	r.indexes.Run(ended, r.machine.View)
}

// whenReady waits for the index of a large board, as the service does.
func (r *searchRig) whenReady(actor *boardpb.Actor, request *wirepb.ReadRequest, read func(context.Context, *state.View)) {
	for {
		build := r.indexes.Search(r.t.Context(), r.machine.View, actor, request, read)
		if build == nil {
			return
		}
		<-build.Done
	}
}

func (r *searchRig) must(err error) {
	if r.t.Helper(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *searchRig) apply(c *boardpb.Command) *boardpb.Result {
	at := r.machine.Applied() + 1
	c.Actor = cmp.Or(c.Actor, &boardpb.Actor{Principal: "ann", Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR, boardpb.Role_ROLE_ORCHESTRATOR, boardpb.Role_ROLE_DIGESTER}})
	c.Entropy = at
	data, err := proto.Marshal(&boardpb.Batch{Format: state.Format, Stamp: &boardpb.Stamp{Term: 1, TMs: int64(at) * 10}, Commands: []*boardpb.Command{c}})
	r.must(err)
	return r.machine.Apply(&raft.Log{Index: at, Term: 1, Data: data}).(*fsm.Applied).Results[0]
}

// manage applies a command in protobuf's text format, and do one that names the board.
func (r *searchRig) manage(format string, args ...any) *boardpb.Result {
	c := new(boardpb.Command)
	r.must(prototext.Unmarshal(fmt.Appendf(nil, format, args...), c))
	return r.apply(c)
}

func (r *searchRig) do(format string, args ...any) *boardpb.Result {
	return r.manage("board: %q %s", r.board, fmt.Sprintf(format, args...))
}

func (r *searchRig) request(format string, args ...any) *wirepb.ReadRequest {
	request := new(wirepb.ReadRequest)
	r.must(prototext.Unmarshal(fmt.Appendf(nil, format, args...), request))
	request.Board = r.board
	return request
}

func (r *searchRig) answer(ctx context.Context, view *state.View, actor *boardpb.Actor, request *wirepb.ReadRequest) *wirepb.ReadResponse {
	answer := new(wirepb.ReadResponse)
	answer.Failure = Answer(ctx, view.Board(r.board).For(actor), actor, request, answer)
	return answer
}

// search compares the node's answer with that of a scan, and tells whether the index was searched.
func (r *searchRig) search(actor *boardpb.Actor, request *wirepb.ReadRequest) (got *wirepb.ReadResponse, indexed bool) {
	r.whenReady(actor, request, func(ctx context.Context, view *state.View) {
		if held, is := ctx.Value(heldIndexKey{}).(*heldIndex); is {
			release := held.release
			held.release = func() { indexed = held.damage == nil; release() }
		}
		got = r.answer(ctx, view, actor, request)
		if want := r.answer(r.t.Context(), view, actor, request); !proto.Equal(got, want) {
			r.t.Errorf("at log index %d, %v asks %v\n got %v\nwant %v", view.Applied(), actor, request, got, want)
		}
	})
	return got, indexed
}

// A searchWalk changes a board at random.
type searchWalk struct {
	*searchRig
	*rand.Rand
	backup  []byte
	restore *boardpb.BoardRestore
}

func (w *searchWalk) pick(choices string) string {
	all := strings.Fields(choices)
	return all[w.IntN(len(all))]
}

func (w *searchWalk) words() (text string) {
	for range 1 + w.IntN(4) {
		text += w.pick("pool pools Pooled lock locking sqlite sqlite3 SQLite4x parseHTTPHeader http Café cafe 死锁 死 dying die sky skies the a b 1 value ref") + " "
	}
	return text
}

func (w *searchWalk) value() string {
	if w.IntN(3) == 0 {
		return fmt.Sprintf(`{"value":%q,"other":%q}`, w.words(), w.words())
	}
	return fmt.Sprintf("%q", w.words())
}

func (w *searchWalk) now() *state.Board { return w.machine.View().Board(w.board) }
func (w *searchWalk) plainKey() string {
	return w.pick("findings/a findings/b findings/pool plan/a plan/b results/ann/a results/ann/b")
}

func (w *searchWalk) item() string {
	items := "claims/a claims/b"
	if w.IntN(3) == 0 {
		w.now().Leases("claims/", func(key string, _ *boardpb.Lease) bool { items += " " + key; return true })
	}
	return w.pick(items)
}

func (w *searchWalk) key() string { return w.pick(w.plainKey() + " " + w.plainKey() + " " + w.item()) }

// settings are those that all new boards share, or ones that soon give up history.
func (w *searchWalk) settings() *boardpb.BoardSettings {
	s := state.NewBoardSettings(fsm.MaxLevel)
	if w.IntN(3) > 0 {
		s.HistoryVersions, s.MaxTombstones, s.MaxChanges = uint32(1+w.IntN(2)), 1, 1000
		for _, space := range s.Namespaces {
			if space.Mode == boardpb.Mode_MODE_LEASED {
				space.KeepDone = uint32(w.IntN(3))
			}
		}
		if w.IntN(4) == 0 {
			s.Namespaces, s.Without = s.Namespaces[1:], []boardpb.Surface{boardpb.Surface_SURFACE_TRANSCRIPT}
		}
	}
	return s
}

func (w *searchWalk) create() *boardpb.Result {
	return w.apply(&boardpb.Command{Op: &boardpb.Command_BoardCreate{BoardCreate: &boardpb.BoardCreate{Name: w.board, Settings: w.settings()}}})
}

// inLoop returns a do for a new loop.
func (w *searchWalk) inLoop() func(string, ...any) *boardpb.Result {
	loop, seq := w.do(`loop_open {nonce: "nonce-%d"}`, w.machine.Applied()).Loop, 0
	return func(format string, args ...any) *boardpb.Result {
		seq++
		return w.do("loop: %q seq: %d %s", loop, seq, fmt.Sprintf(format, args...))
	}
}

const frequentChanges = "append append append txn set set post post delete work work work rework retry retry reopen edit purge invalidate erase trigger say supersede " +
	"file_create file_append file_rename file_delete compact phase"
const rareChanges = "archive archive settings fork recreate restore restore snapshot snapshot"

func (w *searchWalk) change(kind string) *boardpb.Result {
	switch path, message := w.pick("/shared_memory/pool.md /shared_memory/b.md"), w.now().LastMessage()-w.Uint64N(2); kind {
	case "append":
		return w.do(`append {key: %q value: %q source: %q}`, w.plainKey(), w.value(), w.pick("pool.go x"))
	case "txn":
		return w.do(`actor {principal: "bob" roles: ROLE_WORKER} txn {ops {append {key: "facts/x" value: %q}} ops {append {key: "facts/y" value: %[1]q}}
			ops {append {key: "facts/x" value: %[1]q}}}`, w.value())
	case "set":
		return w.do(`set {key: %q value: %q overwrite: true}`, w.plainKey(), w.value())
	case "post":
		return w.do(`set {key: %q value: %q}`, w.item(), w.value())
	case "delete":
		key := w.key()
		return w.do(`delete {key: %q if_version: %d}`, key, w.now().Key(key).NewestVersion())
	case "work":
		do, key := w.inLoop(), w.item()
		do(`claim {key: %q}`, key)
		held := fmt.Sprintf("key: %q generation: %d", key, w.now().Lease(key).GetGeneration())
		do(`%s %s value: %q}`, w.pick("append{ set{overwrite:true set{overwrite:true"), held, w.value())
		do(`append {key: %q value: %q for_claim {%s}}`, w.plainKey(), w.value(), held)
		return do(`complete {%s result: %q results_key: %s}`, held, w.value(), w.pick(`"" "" "results/ann/a" "results/ann/b"`))
	case "rework": // an input and a result that rank alike, and leave the history
		do, key, value := w.inLoop(), fmt.Sprint("claims/r", w.now().Rev()), w.value()
		do(`set {key: %q value: %q}`, key, value)
		do(`claim {key: %q}`, key)
		do(`complete {key: %q generation: %d result: %q}`, key, w.now().Lease(key).GetGeneration(), value)
		do(`retry_items {items {pattern: %q statuses: ITEM_STATUS_DONE}}`, key)
		do(`invalidate {ref: "%s@%d" reason: "wrong"}`, key, w.now().Lease(key).GetPostedVersion())
		do(`edit_items {items {pattern: %q} accept: true}`, key)
		do(`claim {key: %q}`, key)
		return do(`set {key: %q generation: %d value: "1" overwrite: true}`, key, w.now().Lease(key).GetGeneration())
	case "retry":
		return w.do(`retry_items {items {pattern: %q statuses: ITEM_STATUS_DONE} note: "again"}`, w.item())
	case "reopen":
		return w.do(`reopen {key: %q}`, w.item())
	case "edit":
		return w.do(`edit_items {items {pattern: %q} value: %q}`, w.item(), w.value())
	case "purge":
		return w.do(`purge {pattern: %q state: LEASE_STATE_DONE keep_results: %t}`, w.item(), w.IntN(2) == 0)
	case "invalidate":
		key := w.key()
		ref := fmt.Sprintf("%s@%d ", key, w.now().Key(key).NewestVersion()-w.Uint64N(2))
		return w.do(`invalidate {ref: %q reason: "pool"}`, w.pick(ref+ref+state.MessageKey(message)))
	case "erase":
		key := w.key()
		ref := fmt.Sprintf("%s@%d ", key, w.now().Key(key).NewestVersion()-w.Uint64N(3))
		return w.do(`erase {targets: %q}`, w.pick(ref+ref+"file:"+path+" "+state.MessageKey(message)))
	case "trigger":
		return w.do(`trigger_add {name: "t%d" post: "claims/t%[1]d/" %s}`, w.IntN(5), w.pick(`on:"findings/*" on:"plan/*" on:"results/*/**"
			on:"claims/*",event:TRIGGER_EVENT_DONE on:"findings/*",event:TRIGGER_EVENT_INVALIDATED on:"*",event:TRIGGER_EVENT_QUESTION`))
	case "say":
		return w.do(`post {content: %q no_parent: true to: %q}`, w.words(), w.pick("human bob"))
	case "supersede":
		return w.do(`post {content: "!supersede ^%d pool" no_parent: true}`, message)
	case "archive":
		return w.archive()
	case "file_create", "file_append":
		return w.inLoop()(`%s {path: %q text: %q}`, kind, path, w.words())
	case "file_rename", "file_delete":
		do := w.inLoop()
		do(`file_view {path: %q}`, path)
		if kind == "file_delete" {
			return do(`file_delete {path: %q}`, path)
		}
		return do(`file_rename {path: %q new_path: "/shared_memory/%s.md"}`, path, w.pick("lock sky pool"))
	case "compact":
		return w.manage(`board_compact {name: %q before_rev: %d}`, w.board, w.now().Rev())
	case "phase":
		return w.do(`phase_define {phases {id: "p"}}`)
	}
	return w.replace(kind)
}

func (w *searchWalk) archive() *boardpb.Result {
	for range 32 { // a digest leaves out the latest messages
		w.do(`post {content: %q no_parent: true}`, w.words())
	}
	if plan, refused := transcript.PlanDigest(w.now(), "", 0, new(uint64(1)), nil); refused == nil && len(plan.Rows) > 0 {
		r := w.apply(&boardpb.Command{Board: w.board, Op: &boardpb.Command_PostDigest{PostDigest: &boardpb.PostDigest{
			From: plan.Rows[0].Posted.Message.Sequence, Through: plan.Rows[len(plan.Rows)-1].Posted.Message.Sequence, SourceHash: plan.Source, Text: w.words()}}})
		if r.Code != 0 {
			return r
		}
	}
	_, step, refused := transcript.PlanArchive(w.now(), transcript.ArchiveQuery{})
	if step == nil {
		return refused
	}
	return w.apply(&boardpb.Command{Board: w.board, Op: &boardpb.Command_ArchiveMessages{ArchiveMessages: step}})
}

// replace makes a change to the whole board.
func (w *searchWalk) replace(kind string) *boardpb.Result {
	switch b := w.now(); kind {
	case "settings":
		return w.apply(&boardpb.Command{Op: &boardpb.Command_BoardSet{BoardSet: &boardpb.BoardSet{Name: w.board, Settings: w.settings(),
			IfSettingsVersion: b.Head().SettingsVersion}}})
	case "fork":
		if r := w.manage(`board_fork {from: %q name: "other" at_rev: %d}`, w.board, b.Rev()-w.Uint64N(3)); r.Code != 0 {
			return r
		}
		for w.machine.View().Board("other").Unsettled() { // it flags what rests on erased records
			w.apply(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
		}
		defer w.manage(`board_delete {name: "other"}`)
		w.manage(`board_delete {name: %q}`, w.board)
		return w.manage(`board_fork {from: "other" name: %q}`, w.board)
	case "recreate":
		w.manage(`board_delete {name: %q}`, w.board)
		return w.create()
	case "restore": // what the last such change has saved
		var data bytes.Buffer
		w.must(b.Export(func(r *boardpb.SnapshotRecord) error { _, err := protodelim.MarshalTo(&data, r); return err }))
		backup, restore, digest := w.backup, w.restore, b.Digest()
		w.backup, w.restore = data.Bytes(), &boardpb.BoardRestore{Name: w.board, Restore: fmt.Sprint("r", w.machine.Applied()), Parts: 1, Rev: b.Rev(), Digest: digest[:]}
		if restore == nil {
			return nil
		}
		restore.Replaces = b.Incarnation()
		w.apply(&boardpb.Command{Op: &boardpb.Command_RestorePart{RestorePart: &boardpb.RestorePart{Restore: restore.Restore, Part: 1, Data: backup}}})
		return w.apply(&boardpb.Command{Op: &boardpb.Command_BoardRestore{BoardRestore: restore}})
	}
	unseen := w.change("append")
	var data bytes.Buffer
	snapshot, err := w.machine.Snapshot()
	w.must(err)
	w.must(snapshot.Persist(bufferSink{Buffer: &data}))
	w.must(w.machine.Restore(io.NopCloser(&data)))
	return unseen
}

func (w *searchWalk) question() (kind string, request *wirepb.ReadRequest) {
	pattern := w.pick("** ** ** findings/* claims/* claims/** claims/*/** */a results/**")
	switch kind = w.pick("find find find member view"); kind {
	case "find":
		return kind, w.request(`find {text: %q pattern: %q limit: %s offset: %s}`, w.words(), pattern, w.pick("1 3 100"), w.pick("0 0 2"))
	case "member":
		return kind, w.request(`find {text: %q pattern: %q member: "value"}`, w.words(), pattern)
	}
	return kind, w.request(`view {about: %q %s}`, w.words(), w.pick(`mine:true limit_tokens:200 pinned:"plan/*" subscribe:["claims/**","plan/*"]`))
}

// oneRound takes each index a short way, as if the board changed during a long update. Before the first, it loses the journal or everything.
func (w *searchWalk) oneRound(isFirst bool) {
	losesAll := w.IntN(2) == 0
	for _, s := range w.indexes.slots {
		if isFirst && losesAll {
			s.index.clear()
		} else if isFirst {
			s.index.at = journal.Position{}
		}
		u := update{index: &s.index, all: allOf(w.now()), scan: &scan{ctx: s.ctx, member: s.name.member}, roundBytes: 100}
		u.run(w.indexes.storage(s, w.machine.View))
		w.must(u.err)
	}
}

func TestTheIndexAnswersAsTheScanDoes(t *testing.T) {
	seen, last := map[string]int{}, map[string]*boardpb.Result{}
	for seed := range uint64(12) {
		w := &searchWalk{searchRig: newSearchRig(t, fsm.New(fsm.Options{}), "b"), Rand: rand.New(rand.NewPCG(seed, 0))}
		inFiles := seed%2 == 1
		if inFiles {
			w.machine = fsm.New(fsm.Options{Values: memfile.NewStore()})
			w.indexes.host.Create = func() (rank.File, error) { return new(memfile.File), nil }
			w.indexes.sizes.batch, w.indexes.sizes.smallSegment = 1000, 0
		}
		w.apply(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Level{Level: &boardpb.Level{Level: fsm.MaxLevel}}})
		for i, keys := range []string{`"claims/**"`, `"claims/**", "findings/a", "plan/*"`} {
			w.manage(`credential_put {credential {id: "aaaaaaa%d" secret_sum: "%032[1]d" principal: "bob" roles: ROLE_WORKER keys: [%s]}}`, i+1, keys)
		}
		if r := w.create(); r.Code != 0 {
			t.Fatal(r)
		}
		for step := range 300 {
			kind := w.pick(frequentChanges)
			if step%40 == 39 {
				kind = w.pick(rareChanges)
			}
			if last[kind] = w.change(kind); last[kind] != nil && last[kind].Code == 0 {
				seen[kind]++
			}
			w.apply(&boardpb.Command{Actor: board.SystemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
			if inFiles && step%50 >= 35 {
				w.oneRound(step%50 == 35)
				continue
			}
			if w.IntN(3) == 0 {
				continue
			}
			actor := &boardpb.Actor{Principal: "bob", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}, Credential: []string{"", "", "aaaaaaa1", "aaaaaaa2"}[w.IntN(4)]}
			kind, request := w.question()
			if _, indexed := w.search(actor, request); indexed {
				seen[kind]++
				seen[actor.Credential]++
			}
			if t.Failed() {
				t.Fatalf("seed %d, step %d", seed, step)
			}
		}
	}
	for kind := range strings.FieldsSeq(frequentChanges + " " + rareChanges) {
		if seen[kind] == 0 {
			t.Errorf("%s never succeeded: %v", kind, last[kind])
		}
	}
	for kind := range strings.FieldsSeq("find member view aaaaaaa1 aaaaaaa2") {
		if seen[kind] < 100 {
			t.Errorf("%s: the index answered only %d times", kind, seen[kind])
		}
	}
}

// bufferSink takes a snapshot that is written without an error.
type bufferSink struct{ *bytes.Buffer }

func (bufferSink) ID() string    { return "" }
func (bufferSink) Cancel() error { return nil }
func (bufferSink) Close() error  { return nil }
