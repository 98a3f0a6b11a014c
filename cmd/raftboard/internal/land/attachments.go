package land

import (
	"context"
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// hashOfFiles is "" for no files.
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

// inheritFiles takes the attachments of the earlier work from the offer, and returns what an agent must know of them.
func (a *attempt) inheritFiles(ctx context.Context, offer *boardpb.Offer) (rule string) {
	switch from := a.note.From; {
	case from == nil || from.Attached == "":
		return ""
	case from.Attached == hashOfFiles(offer.GetAttachments()):
		a.inherited = offer.Attachments
		return "The files that the earlier attempt attached stay attached. To replace one, attach a file of the same name.\n"
	}
	lost := fmt.Errorf("the files that an earlier attempt at %s left in RAFTBOARD_OUT were not kept, so the command must write them again", a.id.Key)
	a.warn(ctx, lost)
	a.log("%v", lost)
	return "The files that the earlier attempt attached were not kept. Make and attach them again.\n"
}

// storeFiles gives the result the command's files, and the inherited ones that those do not replace.
func (a *attempt) storeFiles(ctx context.Context, offer *boardpb.Offer) error {
	own, err := a.Files(ctx, offer)
	kept := slices.DeleteFunc(slices.Clone(a.inherited), func(old *boardpb.Attachment) bool {
		return slices.ContainsFunc(own, func(file *boardpb.Attachment) bool {
			return file.Name == old.Name || strings.HasPrefix(file.Name, old.Name+"/") || strings.HasPrefix(old.Name, file.Name+"/")
		})
	})
	a.done.Attachments, a.offered = slices.Concat(own, kept), a.offered && len(kept) == 0
	return err
}

// passOnFiles offers the attachments of the work that the next attempt goes on with. If it cannot, that attempt warns.
func (a *attempt) passOnFiles(ctx context.Context) {
	files, next := a.inherited, a.note.Next
	if next != nil {
		files, next.Attached = a.done.Attachments, hashOfFiles(a.done.Attachments)
	}
	if len(files) > 0 && a.clearedOffer && (next == nil || next.FinishedFor == "") {
		parting, cancel := a.lastPush(ctx)
		defer cancel()
		_ = a.offer(parting, &boardpb.Complete{Attachments: files})
	}
}
