package service

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/triggerinfo"
	"raftboard/internal/concurrent"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

const receiptsEvery = time.Second // between two commands of this node for one board

// receipts records who was shown what others wrote, at the node that showed it (SPEC F-26). It gathers the receipts in memory,
// so that no read waits for the log, and sends them once a second, so that a thousand reads take one command.
//
// It holds a bounded number of different reads for each board. The next command says how many did not fit, or were in a command
// with an unknown outcome. A node that is killed loses the receipts of its last second, and nothing counts those.
type receipts struct {
	mu      sync.Mutex
	pending map[boardID]*reads
	wake    chan struct{} // signals that something is pending
}

type boardID struct{ name, incarnation string }

// reads are the pending receipts of one board, in the order of their first reads.
type reads struct {
	rows    []*boardpb.Receipt
	find    map[readKey]*boardpb.Receipt
	dropped uint64
}

type readKey struct {
	principal, loop, ref, author string
	detect                       bool
}

func newReceipts() *receipts {
	return &receipts{pending: map[boardID]*reads{}, wake: make(chan struct{}, 1)}
}

// shown is a version of a record, or an earlier grant of an item, that was sent to a reader.
type shown struct {
	ref     string // without a number
	version uint64
	author  string
	detect  bool // the reader did not get the data, but asked whether a write to this phase would conflict
	copies  bool // it may be an input into which a trigger has copied another record, which is then shown too
}

// take adds receipts for what was sent to a reader.
func (r *receipts) take(on boardID, reader, loop string, all []shown) {
	if len(all) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.of(on)
	for _, one := range all {
		key := readKey{reader, loop, one.ref, one.author, one.detect}
		row := p.find[key]
		switch {
		case row != nil:
			row.Count++
			row.HighestVersion, row.LowestVersion = max(row.HighestVersion, one.version), min(row.LowestVersion, one.version)
		case len(p.rows) == state.MaxReceipts:
			p.dropped++
		default:
			row = &boardpb.Receipt{Principal: reader, Loop: loop, Ref: one.ref, HighestVersion: one.version,
				LowestVersion: one.version, Count: 1, Author: one.author, Detect: one.detect}
			p.rows, p.find[key] = append(p.rows, row), row
		}
	}
	r.wakeSender()
}

func (r *receipts) of(on boardID) *reads {
	p := r.pending[on]
	if p == nil {
		p = &reads{find: map[readKey]*boardpb.Receipt{}}
		r.pending[on] = p
	}
	return p
}

func (r *receipts) wakeSender() {
	concurrent.Notify(r.wake)
}

// RunReceipts proposes what was gathered until ctx ends, at most once a second.
func (s *Service) RunReceipts(ctx context.Context) {
	for {
		select {
		case <-s.receipts.wake:
		case <-ctx.Done():
			return
		}
		if concurrent.Sleep(ctx, receiptsEvery) != nil {
			return
		}
		s.FlushReceipts(ctx)
	}
}

// FlushReceipts proposes the pending receipts, with one command for each board. Those of a command that is not known to be
// applied count as dropped, unless their board is gone or closed.
func (s *Service) FlushReceipts(ctx context.Context) {
	r := s.receipts
	r.mu.Lock()
	all := r.pending
	r.pending = map[boardID]*reads{}
	r.mu.Unlock()
	r.send(ctx, all, s.proposeReceipts)
}

// flushForLoop is FlushReceipts for one board, if a loop (a client's session) has pending receipts there. The board then knows
// what the loop has just read, and does not report that as new when the loop next waits for changes.
func (r *receipts) flushForLoop(ctx context.Context, name, loop string, propose func(context.Context, *boardpb.Command) *boardpb.Result) {
	own := map[boardID]*reads{}
	r.mu.Lock()
	for on, p := range r.pending {
		if on.name == name && slices.ContainsFunc(p.rows, func(row *boardpb.Receipt) bool { return row.Loop == loop }) {
			own[on] = p
			delete(r.pending, on)
		}
	}
	r.mu.Unlock()
	r.send(ctx, own, propose)
}

func (r *receipts) send(ctx context.Context, all map[boardID]*reads, propose func(context.Context, *boardpb.Command) *boardpb.Result) {
	boards := slices.SortedFunc(maps.Keys(all), func(a, b boardID) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.incarnation, b.incarnation))
	})
	for _, on := range boards {
		p := all[on]
		result := propose(ctx, &boardpb.Command{Board: on.name, Incarnation: on.incarnation, Actor: board.SystemActor(),
			Op: &boardpb.Command_Receipts{Receipts: &boardpb.Receipts{Receipts: p.rows, Dropped: p.dropped}}})
		switch {
		case result.Outcome == boardpb.Outcome_OUTCOME_OK:
		// The board is gone, replaced or closed, so there is nowhere to report the loss.
		case result.Code == boardpb.Code_CODE_NOT_FOUND, result.Code == boardpb.Code_CODE_RESET,
			result.Code == boardpb.Code_CODE_STOPPING:
		default:
			r.countAsDropped(on, p)
		}
	}
}

// countAsDropped adds the receipts of a failed command to the count that the next command reports.
func (r *receipts) countAsDropped(on boardID, p *reads) {
	n := p.dropped
	for _, row := range p.rows {
		n += row.Count
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of(on).dropped += n
	r.wakeSender()
}

// proposeReceipts sends receipts to the leader like any other command.
func (s *Service) proposeReceipts(ctx context.Context, c *boardpb.Command) *boardpb.Result {
	r, _ := s.Propose(ctx, c)
	return r
}

// wasRead must be called for everything that is shown to a reader. It leaves out what the reader wrote itself, and records
// nothing on a closed board.
func (s *Service) wasRead(b *state.Board, actor *boardpb.Actor, loop string, all ...shown) {
	if len(all) == 0 || b == nil || b.Closed() {
		return
	}
	for _, one := range all {
		if one.copies {
			all = append(all, showingCause(b.For(actor), one)...)
		}
	}
	me := state.Principal(actor)
	others := all[:0]
	for _, one := range all {
		if one.author != me && one.author != "" && one.version > 0 {
			others = append(others, one)
		}
	}
	s.receipts.take(boardID{b.Name(), b.Incarnation()}, me, loop, others)
}

// readAnswer notes what the answer to a query shows.
func (s *Service) readAnswer(b *state.Board, actor *boardpb.Actor, request *wirepb.ReadRequest, answer *wirepb.ReadResponse) {
	loop := request.Loop
	var all []shown
	switch a := answer.Answer.(type) {
	case *wirepb.ReadResponse_Content:
		all = showingContent(b, request.GetContent().GetKey(), a.Content)
	case *wirepb.ReadResponse_Get:
		all = showing(a.Get.Entry)
	case *wirepb.ReadResponse_History:
		all = showing(a.History.Entries...)
	case *wirepb.ReadResponse_Dump:
		all = showing(a.Dump.Entries...)
	case *wirepb.ReadResponse_Results:
		for _, item := range a.Results.Items {
			if !item.ResultWithheld {
				all = append(all, showingVersion(b.HeaderByRef(item.ResultRef))...)
			}
		}
	case *wirepb.ReadResponse_Search:
		for _, row := range a.Search.Rows {
			if ref := cmp.Or(row.Result.GetRef(), row.Value.GetRef()); ref != "" {
				all = append(all, showingVersion(b.HeaderByRef(ref))...)
			}
		}
	case *wirepb.ReadResponse_Find:
		for _, hit := range a.Find.Hits {
			ref, _ := state.ParseRef(hit.Ref)
			all = append(all, shown{ref: state.Ref{Kind: ref.Kind, Key: ref.Key}.String(), version: max(ref.Number, 1), author: hit.Author,
				copies: hit.Kind == "input"})
		}
	case *wirepb.ReadResponse_Diff:
		for _, d := range a.Diff.Items {
			all = append(all, showing(d.Before, d.After)...)
		}
	case *wirepb.ReadResponse_Phase:
		all = showingPhase(a.Phase.Phase.GetId(), a.Phase.Data)
	case *wirepb.ReadResponse_Phases:
		for _, row := range a.Phases.Phases {
			all = append(all, showingPhase(row.Phase.GetId(), row.Data)...)
		}
	case *wirepb.ReadResponse_Detect:
		if q := request.GetDetect(); a.Detect.VersionCurrent > 0 && !a.Detect.NotReady {
			all = showingPhase(q.Phase, b.PhaseData(q.Phase, a.Detect.VersionCurrent))
			for i := range all {
				all[i].detect = true
			}
		}
	case *wirepb.ReadResponse_Conflicts:
		for _, c := range a.Conflicts.Conflicts {
			if len(c.Current) > 0 {
				all = append(all, showingPhase(c.Phase, b.PhaseData(c.Phase, c.CurrentVersion))...)
			}
		}
	case *wirepb.ReadResponse_Project:
		for _, row := range a.Project.Rows {
			all = append(all, showingMessages(row.Message)...)
		}
	case *wirepb.ReadResponse_Inbox:
		if request.GetInbox().GetQuestions() {
			break // no receipts: every dashboard polls the questions to count them, whether or not it shows them
		}
		for _, row := range a.Inbox.Rows {
			all = append(all, showingMessages(row.Message)...)
		}
	case *wirepb.ReadResponse_Citation:
		if a.Citation.Row != nil {
			all = append(all, showingMessages(a.Citation.Row.Message)...)
		}
	case *wirepb.ReadResponse_Plan:
		if a.Plan.Text != "" {
			for _, n := range a.Plan.Messages {
				all = append(all, showingMessages(b.Message(n).GetMessage())...)
			}
		}
	case *wirepb.ReadResponse_Delta:
		for _, row := range a.Delta.Rows {
			all = append(all, showingMessages(row.Message)...)
		}
	case *wirepb.ReadResponse_Threads:
		for _, row := range a.Threads.Threads {
			all = append(all, showingMessages(b.Message(row.Root).GetMessage())...)
		}
	case *wirepb.ReadResponse_View:
		for _, text := range a.View.Shown {
			if ref, why := state.ParseRef(text); why == "" {
				all = append(all, showingVersion(b.HeaderAt(ref.Key, ref.Number))...)
			}
		}
	}
	if b.Loop(loop).GetPrincipal() != state.Principal(actor) {
		loop = "" // the caller has named a loop that is not its own
	}
	s.wasRead(b, actor, loop, all...)
}

// ReadResult records what the answer to a command shows: the existing value that made a write fail, the input of a claimed item,
// and what earlier holders of that item left behind.
func (s *Service) ReadResult(ctx context.Context, c *boardpb.Command, r *boardpb.Result) {
	if c.GetWorkBatch() != nil {
		s.readSteps(ctx, c, r)
		return
	}
	all := showingResult(r, nil)
	showsFile := c.GetFileView() != nil && r.Outcome == boardpb.Outcome_OUTCOME_OK
	if s.Hooks.AfterRead != nil && (len(all) > 0 || showsFile) {
		s.tellHook(ctx, &Exchange{Board: c.Board, Actor: c.Actor, Loop: c.Loop, CallID: c.CallId, Operation: operationOf(c), Message: r})
	}
	if n := s.member.Node.Load(); len(all) > 0 && n != nil {
		s.wasRead(n.View().Board(c.Board), c.Actor, c.Loop, all...)
	}
}

func showingResult(r *boardpb.Result, all []shown) []shown {
	if _, file := state.FileOf(r.Key); file {
		return all // viewing a file is a command, so the log has that read already
	}
	if id, phase := state.PhaseOf(r.Key); phase {
		return append(all, showingPhase(id, &boardpb.PhaseData{Version: r.Version, Author: r.Author, Data: r.Value})...)
	}
	if len(r.Value) > 0 {
		all = append(all, shown{ref: state.Ref{Kind: state.RefKey, Key: r.Key}.String(), version: r.Version, author: r.Author, copies: r.Depth > 0})
	}
	for _, p := range r.Previous {
		all = append(all, shown{ref: state.Ref{Kind: state.RefLease, Key: r.Key}.String(), version: p.Generation, author: p.Owner})
	}
	for _, one := range r.Results {
		all = showingResult(one, all)
	}
	return all
}

// ReadMessage records which values a message of a watch shows. A message without values needs no receipt.
func (s *Service) ReadMessage(ctx context.Context, n *node.Node, name string, actor *boardpb.Actor, m *wirepb.WatchResponse) {
	if s.Hooks.AfterRead != nil && (m.GetEntry() != nil || m.GetEvents() != nil) {
		s.tellHook(ctx, &Exchange{Board: name, Actor: actor, Operation: "watch", Message: m})
	}
	b := n.View().Board(name)
	switch m := m.Message.(type) {
	case *wirepb.WatchResponse_Entry:
		s.wasRead(b, actor, "", showing(m.Entry)...)
	case *wirepb.WatchResponse_Events:
		var all []shown
		for _, e := range m.Events.Events {
			all = append(all, showing(e.Entry)...)
		}
		s.wasRead(b, actor, "", all...)
	}
}

// showingContent lists the versions of which a content answer shows a part.
func showingContent(b *state.Board, text string, a *wirepb.ContentAnswer) (all []shown) {
	ref, why := state.ParseRef(text)
	if why != "" || a.LastVersion == 0 {
		return nil
	}
	if ref.Kind == state.RefFile {
		return []shown{{ref: state.Ref{Kind: ref.Kind, Key: ref.Key}.String(), version: a.LastVersion, author: a.Author}}
	}
	k := b.Key(ref.Key)
	return showing(k.History().Slice(k.Find(a.FirstVersion), k.Find(a.LastVersion+1)).Messages()...)
}

// showingPhase lists a version of a phase, if it was sent with its data.
func showingPhase(id string, d *boardpb.PhaseData) []shown {
	if d == nil || len(d.Data) == 0 {
		return nil
	}
	return []shown{{ref: state.Ref{Kind: state.RefPhase, Key: id}.String(), version: d.Version, author: d.Author}}
}

// showing lists the entries that were sent with their values.
func showing(entries ...*boardpb.Entry) (all []shown) {
	for _, e := range entries {
		if len(e.GetValue()) > 0 {
			all = append(all, showingVersion(e)...)
		}
	}
	return all
}

// showingVersion lists the version of an entry or of its header, which may be nil.
func showingVersion(e *boardpb.Entry) []shown {
	if e == nil || e.Deleted {
		return nil
	}
	ref := e.Key // that of a file or a phase has its kind in front already
	if !strings.Contains(ref, ":") {
		ref = state.Ref{Kind: state.RefKey, Key: e.Key}.String()
	}
	return []shown{{ref: ref, version: e.Version, author: e.Author, copies: e.Triggered}}
}

// showingCause lists the record whose value a trigger has copied into an item's input.
func showingCause(b *state.Board, input shown) []shown {
	ref, _ := state.ParseRef(input.ref)
	e := b.EntryAt(ref.Key, input.version)
	if !e.GetTriggered() || !triggerinfo.HasCopiedValue(e.Value) {
		return nil
	}
	ref, _ = state.ParseRef(e.Cites[0])
	return []shown{{ref: state.Ref{Kind: ref.Kind, Key: ref.Key}.String(), version: max(ref.Number, 1), author: b.HeaderByRef(e.Cites[0]).GetAuthor()}}
}

// showingMessages lists messages that were sent with their text.
func showingMessages(messages ...*boardpb.Message) (all []shown) {
	for _, m := range messages {
		all = append(all, shown{ref: state.MessageKey(m.Sequence), version: 1, author: m.Author.GetId()})
	}
	return all
}
