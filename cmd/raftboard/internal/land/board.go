package land

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Landing stores its state on the board in pointers, which are named values that a transaction changes by
// compare-and-swap. The name of a pointer is one of these prefixes, followed by the name of the branch.
const (
	tipPointer      = "git/"
	askedPointer    = "git-asked/" // the problem that a person was last asked about
	baselinePointer = "git-baseline/"
)

// tip is the commit that the branch has to contain. Anybody who may write to the board can forge it, so Branch.judge
// checks it against the remote.
type tip struct {
	Commit      string `json:"commit"`
	Ref         string `json:"ref,omitempty"` // the landing ref of the item that made it
	Start       string `json:"start"`         // the name of the start ref, which changes whenever landing is started or resumed
	Incarnation string `json:"incarnation"`
	Checked     bool   `json:"checked,omitempty"` // the commit has passed a check, so a merge with it has to pass one too

	stored []byte // the pointer's value as it was read; nil if the board has no tip
}

func (b *Branch) readPointer(ctx context.Context, pointer string) ([]byte, error) {
	got, _, err := b.Board.Review(ctx, &wirepb.ReviewQuery{Pointer: pointer + b.Name}, client.ReadOptions{})
	return got.GetPointer().GetValue(), err
}

func (b *Branch) readTip(ctx context.Context) (t tip, err error) {
	stored, err := b.readPointer(ctx, tipPointer)
	if json.Unmarshal(stored, &t) != nil || !landnote.IsCommit(t.Commit) {
		t = tip{}
	}
	t.stored = stored
	return t, err
}

func (b *Branch) readItem(ctx context.Context, key string) (*wirepb.ReviewAnswer, error) {
	got, _, err := b.Board.Review(ctx, &wirepb.ReviewQuery{Key: key}, client.ReadOptions{})
	return got, err
}

// holds tells whether the attempt still has the lease.
func (id attemptID) holds(l *boardpb.Lease) bool {
	return l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && l.Generation == id.Generation
}

// ending tells how the attempt ended. It is unspecified unless the item lists the attempt as ended.
func (id attemptID) ending(l *boardpb.Lease) boardpb.EndedBy {
	for _, p := range l.GetPrevious() {
		if p.Generation == id.Generation {
			return p.EndedBy
		}
	}
	return boardpb.EndedBy_ENDED_BY_UNSPECIFIED
}

func (id attemptID) completed(l *boardpb.Lease) bool {
	return id.ending(l) == boardpb.EndedBy_ENDED_BY_COMPLETED
}

func (id attemptID) noteIn(review *boardpb.ItemReview) (note landnote.Note) {
	for _, stored := range review.GetNotes() {
		if stored.Generation == id.Generation && json.Unmarshal(stored.Note, &note) != nil {
			return landnote.Note{}
		}
	}
	return note
}

func (id attemptID) review(step boardpb.ReviewStep, note landnote.Note) *boardpb.TxnOp {
	return &boardpb.TxnOp{Op: &boardpb.TxnOp_Review{Review: &boardpb.Review{Key: id.Key, Generation: id.Generation, Step: step, Note: asJSON(note)}}}
}

// storeNote stores an attempt's note on the board. It also works after the attempt has ended.
func (b *Branch) storeNote(ctx context.Context, id attemptID, note landnote.Note) error {
	op := id.review(boardpb.ReviewStep_REVIEW_STEP_UNSPECIFIED, note).GetReview()
	return accepted(b.Board.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Review{Review: op}}))
}

// move makes the compare-and-swap of one of the branch's pointers.
func (b *Branch) move(pointer string, from, to []byte) *boardpb.TxnOp {
	return &boardpb.TxnOp{Op: &boardpb.TxnOp_MovePointer{MovePointer: &boardpb.MovePointer{Name: pointer + b.Name, From: from, To: to}}}
}

func (b *Branch) apply(ctx context.Context, ops ...*boardpb.TxnOp) error {
	return accepted(b.Board.Txn(ctx, nil, ops))
}

var errTipMoved = errors.New("the tip has moved meanwhile")

// accepted turns a failed compare-and-swap into errTipMoved.
func accepted(_ *boardpb.Result, err error) error {
	if errors.Is(err, client.ErrConflict) {
		return errTipMoved
	}
	return err
}

// isFinal tells that the board has refused something, and that waiting will not help.
func isFinal(err error) bool {
	// The limit on attachments may clear in time. It counts as final all the same, because waiting would hold up the items without
	// files.
	if errors.Is(err, client.ErrLimitAttachments) {
		return true
	}
	refused, is := errors.AsType[*client.Error](err)
	return is && exitcode.OfResult(refused.Result) != exitcode.Unavailable && exitcode.OfResult(refused.Result) != exitcode.Limit
}

func asJSON(v any) []byte {
	text, _ := json.Marshal(v) // this package's types have only texts and numbers
	return text
}

// StoppedError says that nothing lands until a person acts.
type StoppedError struct {
	Branch, Cause, NextStep string

	id string // the same for all workers that meet this stop
	// mayPass is true if the stop may end by itself, because the remote may refuse a push only for a moment.
	mayPass bool
}

func (e *StoppedError) Error() string {
	return fmt.Sprintf("landing on %s has stopped, because %s. %s", e.Branch, e.Cause, e.NextStep)
}

// ask puts one question to a person, however many workers meet the problem with that id.
func (b *Branch) ask(ctx context.Context, id, problem string) error {
	asked, err := b.readPointer(ctx, askedPointer)
	this := asJSON(shortHash(id, b.Board.Incarnation()))
	if err != nil || string(asked) == string(this) {
		return err
	}
	question := &boardpb.Post{To: []string{"human"}, Content: "Please help: " + problem, Under: &boardpb.Post_NoParent{NoParent: true}}
	err = b.apply(ctx, b.move(askedPointer, asked, this), &boardpb.TxnOp{Op: &boardpb.TxnOp_Post{Post: question}})
	if errors.Is(err, errTipMoved) { // here it is askedPointer that has moved: another worker has asked first
		return nil
	}
	return err
}
