package client

import (
	"context"
	"math"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Say puts a message on a desk. The post names what it answers, or that it answers nothing. The
// Result's Version is the number of the message, and its Key a ref to it.
func (w writes) Say(ctx context.Context, post *boardpb.Post) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_Post{Post: post}})
}

// Project reads what was said last on a desk, or in a thread, in the order it was said in. The
// answer's OldestIncluded, given as before, continues backwards if Truncation tells that there is
// more. Text is the same for an agent, between fence tags: it belongs into a user's or a tool's
// message, never into a system prompt.
func (b *Board) Project(ctx context.Context, q *wirepb.ProjectQuery, opts ReadOptions) (*wirepb.ProjectAnswer, Read, error) {
	if q == nil {
		q = &wirepb.ProjectQuery{}
	}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Project{Project: q}})
	return resp.GetProject(), at, err
}

// Threads lists the threads of a desk, first those that were answered last. With a nil limit it lists all.
func (b *Board) Threads(ctx context.Context, desk string, limit *uint32, opts ReadOptions) (all []*wirepb.ThreadRow, at Read, _ error) {
	wanted := uint32(math.MaxUint32)
	if limit != nil {
		wanted = *limit
	}
	for before := uint64(0); ; {
		page, read, err := b.ThreadPage(ctx, &wirepb.ThreadsQuery{Desk: desk, Limit: new(wanted), Before: before}, opts)
		if err != nil {
			return nil, read, err
		}
		if before == 0 {
			at = read
		}
		all = append(all, page.GetThreads()...)
		wanted -= uint32(len(page.GetThreads()))
		before = page.GetNext()
		if before == 0 || wanted == 0 {
			return all, at, nil
		}
	}
}

// ThreadPage reads one page of Threads, with 5 threads by default and at most 50. Pass the answer's Next as the next query's Before, until it is 0.
func (b *Board) ThreadPage(ctx context.Context, q *wirepb.ThreadsQuery, opts ReadOptions) (*wirepb.ThreadsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Threads{Threads: q}})
	return resp.GetThreads(), at, err
}

// Delta shows what this principal was not yet shown of a conversation. It is the same again, and
// longer, until a loop commits its token: do that once the agent has it. ErrNotInitialized, and a
// Reinitialize in the answer, mean: project the conversation, and commit the token of that.
func (b *Board) Delta(ctx context.Context, q *wirepb.DeltaQuery, opts ReadOptions) (*wirepb.DeltaAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Delta{Delta: q}})
	return resp.GetDelta(), at, err
}

// CommitDelta accepts a delta or a projection. Of two who commit one token one gets ok, the other
// conflict.
func (l *Loop) CommitDelta(ctx context.Context, token string) (*boardpb.Result, error) {
	return l.send(ctx, &boardpb.Command{Op: &boardpb.Command_CommitDelta{CommitDelta: &boardpb.CommitDelta{Token: token}}})
}

// NotePresent says that this principal knows a message from elsewhere, as its own: no delta of the
// conversation shows it.
func (w writes) NotePresent(ctx context.Context, desk string, thread, sequence uint64) (*boardpb.Result, error) {
	o := &boardpb.NotePresent{Desk: desk, Thread: thread, Sequence: sequence}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_NotePresent{NotePresent: o}})
}

// DropConversation forgets what this principal was shown of a conversation. It may have 64.
func (w writes) DropConversation(ctx context.Context, desk string, thread uint64) (*boardpb.Result, error) {
	o := &boardpb.DropConversation{Desk: desk, Thread: thread}
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_DropConversation{DropConversation: o}})
}

// ResolveCitation tells what "^N" means to whoever was shown a conversation: the query says which.
func (b *Board) ResolveCitation(ctx context.Context, q *wirepb.CitationQuery, opts ReadOptions) (*wirepb.CitationAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Citation{Citation: q}})
	return resp.GetCitation(), at, err
}

// PlanDigest tells whether a part of a conversation is due for a digest, and what it is made from.
func (b *Board) PlanDigest(ctx context.Context, q *wirepb.PlanQuery, opts ReadOptions) (*wirepb.PlanAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Plan{Plan: q}})
	return resp.GetPlan(), at, err
}

// PostDigest adds a summary of what a plan named (digester). The messages stay.
func (w writes) PostDigest(ctx context.Context, digest *boardpb.PostDigest) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_PostDigest{PostDigest: digest}})
}

// Standings tells how the topics of a desk stand, and whether the room agrees.
func (b *Board) Standings(ctx context.Context, q *wirepb.StandingsQuery, opts ReadOptions) (*wirepb.StandingsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Standings{Standings: q}})
	return resp.GetStandings(), at, err
}

// Directory tells who knows what, by what they found out and what others built on that.
func (b *Board) Directory(ctx context.Context, q *wirepb.DirectoryQuery, opts ReadOptions) (*wirepb.DirectoryAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Directory{Directory: q}})
	return resp.GetDirectory(), at, err
}

// Bids tells who should speak next. Without an Expertise it does not matter who knows what.
func (b *Board) Bids(ctx context.Context, q *wirepb.BidsQuery, opts ReadOptions) (*wirepb.BidsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Bids{Bids: q}})
	return resp.GetBids(), at, err
}
