package land

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"raftboard/client/worker/kept"
	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
)

// This file carries an item's attachments, which its command leaves in RAFTBOARD_OUT, from one attempt to the next.
// Until the work lands, they are part of the offer: a result that the board stores without completing the item. If the
// board cannot take the files, they stay on this machine as kept output, and a later attempt stores them.

// hashOfFiles identifies a list of attachments, for the note that an attempt stores on the board. It is "" for no files.
func hashOfFiles(files []*boardpb.Attachment) string {
	if len(files) == 0 {
		return ""
	}
	var parts []string
	for _, file := range files {
		parts = append(parts, file.Name, file.Sha256)
	}
	return shortHash(parts...)
}

// inheritFiles takes over the attachments of an earlier attempt from review, the board's record of the item's pending work. It returns a
// sentence about them for the agent's prompt.
func (a *attempt) inheritFiles(ctx context.Context, review *boardpb.ItemReview) (rule string) {
	if a.note.From == nil || a.note.From.Attached == "" {
		return ""
	}
	for _, files := range [][]*boardpb.Attachment{review.GetOffer().GetAttachments(), review.GetCarriedFiles()} {
		if a.note.From.Attached == hashOfFiles(files) {
			a.inherited = files
			return "The files that the earlier attempt attached stay attached. To replace one, attach a file of the same name.\n"
		}
	}
	lost := fmt.Errorf("the files that an earlier attempt at %s left in RAFTBOARD_OUT were not kept, so the command must write them again", a.id.Key)
	a.warn(ctx, lost)
	a.log("%v", lost)
	return "The files that the earlier attempt attached were not kept. Make and attach them again.\n"
}

// unstoredWork is what an attempt needs in order to land work whose files an earlier one could not store.
type unstoredWork struct {
	landnote.Work
	Committed bool
	Offer     *boardpb.Offer // with the inherited files
}

// WithResult puts the item's result into the memo that Task.Files has got, if the command's output made none at that time.
func WithResult(memo, result []byte) ([]byte, error) {
	work := unstoredWork{Offer: &boardpb.Offer{}}
	if err := json.Unmarshal(memo, &work); err != nil {
		return nil, fmt.Errorf("the kept output is damaged: %w", err)
	}
	work.Offer.Result = result
	return asJSON(work), nil
}

// KindOfOutput names the branch and the clone. Kept output is useless without its commit in this clone, so only a
// worker with the same kind may take it.
func (b *Branch) KindOfOutput() string { return fmt.Sprintf("git %s %s", b.Name, b.clone.dir) }

// storeFiles uploads the command's files, and attaches them to the result together with the inherited files that they
// do not replace.
func (a *attempt) storeFiles(ctx context.Context, offer *boardpb.Offer, committed bool) error {
	// If the upload fails, this memo stays with the kept output, and keptWork reads it in a later attempt.
	memo := unstoredWork{
		Work:      landnote.Work{Ref: a.tree.Ref, Commit: a.tree.Commit, Ignored: a.note.Ignored},
		Committed: committed,
		Offer: &boardpb.Offer{Worker: a.Worker, Result: a.done.Result, ResultsKey: a.done.ResultsKey, Cites: a.cites,
			Attachments: a.inherited},
	}
	own, err := a.Files(ctx, offer, asJSON(memo))
	a.done.Attachments = withInherited(own, a.inherited)
	// If inherited files were added, the offer on the board lacks them and must be made again.
	a.offered = a.offered && len(a.done.Attachments) == len(own)
	return err
}

// withInherited adds to own each inherited file whose name does not clash with one in own, as a file or as a directory.
func withInherited(own, inherited []*boardpb.Attachment) []*boardpb.Attachment {
	return slices.Concat(own, slices.DeleteFunc(slices.Clone(inherited), func(old *boardpb.Attachment) bool {
		return slices.ContainsFunc(own, func(file *boardpb.Attachment) bool {
			return file.Name == old.Name || strings.HasPrefix(file.Name, old.Name+"/") || strings.HasPrefix(old.Name, file.Name+"/")
		})
	}))
}

// keptWork stores the kept output of an earlier attempt on this machine. It returns the work that belongs to that
// output if the work only has to land, and nil if the command has to run.
func (a *attempt) keptWork(ctx context.Context) (*unstoredWork, error) {
	var work unstoredWork
	done, found, err := a.Kept(ctx)
	// The kept output alone cannot complete the item. But the note may still name finished work in Git, so the attempt goes on.
	if errors.Is(err, kept.ErrNeedsJob) {
		return nil, nil
	}
	if !found || err != nil {
		return nil, err
	}
	q := a.clone.inquire(ctx)
	committed := json.Unmarshal(done.Result, &work) == nil && work.Committed
	canLand := committed && (work.Commit == "" || q.commitOf(work.Ref) == work.Commit) // "" means that no file changed
	if !canLand {
		if q.err != nil {
			return nil, a.postponeStart(ctx, q.err)
		}
		a.log("this clone has no commit that goes with the kept files, so the command runs after all")
		return nil, nil
	}
	work.Offer.Attachments = withInherited(done.Attachments, work.Offer.Attachments)
	work.Attached = hashOfFiles(work.Offer.Attachments)
	return &work, nil
}

// takeOverKept prepares to land the work that keptWork has returned, without running the command again.
func (a *attempt) takeOverKept(ctx context.Context, work *unstoredWork) error {
	a.note.From = nil
	if work.Commit != "" {
		a.note.From = &work.Work
	}
	err := a.takeOver(ctx, &work.Work, work.Offer)
	a.offered = false           // the board has not seen this offer
	a.clearedOffer = err == nil // so passOnFiles must offer the files if the work does not land
	return err
}

// passOnFiles offers the attachments again when an attempt ends without landing, because the attempt cleared the earlier offer when it
// began. If offering them fails, the next attempt warns that the files are lost.
func (a *attempt) passOnFiles(ctx context.Context) {
	files := a.inherited
	next := a.note.Next // the work that this attempt leaves to the next one, if any
	if next != nil {
		files = a.done.Attachments
	}
	offeredAsFinished := next != nil && next.FinishedFor != ""
	if len(files) > 0 && a.clearedOffer && !offeredAsFinished {
		parting, cancel := a.partingContext(ctx)
		defer cancel()
		_ = a.offer(parting, &boardpb.Complete{Attachments: files})
	}
}
