package steer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// editWithFiles is Edit for --attach and --detach. The board replaces an item's whole list of files, so the edit must also name the
// files that stay.
func (a *app) editWithFiles(ctx context.Context, b *client.Board, item client.Selection, changes client.Changes, f editFlags) (none client.Steered, err error) {
	if !(selection{item}).isKey() {
		return none, exitcode.Usagef("edit the items one by one", "--attach and --detach take one KEY, because each item keeps its other files")
	}
	write := transfer.Write{Key: item.Pattern, DryRun: item.DryRun}
	if write.Files, err = transfer.Find(f.attach); err != nil {
		return none, err
	}
	if write.Kept, err = a.keptFiles(ctx, b, write, f.detach); err != nil {
		return none, err
	}
	changes.Attachments = &write.Kept
	trial := item
	trial.DryRun, trial.Progress = true, nil
	// A dry run comes first, so that no file is uploaded for an edit that the board would refuse.
	if total, err := b.Edit(ctx, trial, changes); err != nil || total.Changed == 0 {
		return total, err
	}
	added, err := write.Upload(ctx, a.remote, a.console)
	if err != nil {
		return none, err
	}
	if write.Kept, err = a.keptFiles(ctx, b, write, f.detach); err != nil { // somebody may have edited the item during the upload
		return none, err
	}
	write.Kept = append(write.Kept, added...)
	return b.Edit(ctx, item, changes)
}

// keptFiles returns the files of an item's input that are neither detached nor replaced.
func (a *app) keptFiles(ctx context.Context, b *client.Board, write transfer.Write, detach []string) (kept []*boardpb.Attachment, err error) {
	answer, _, err := b.Attachments(ctx, &wirepb.AttachmentsQuery{Item: write.Key}, client.ReadOptions{})
	if err != nil {
		return nil, err
	}
	// The row of the item's own input, if there is one, comes first. The other rows hold the files of its prerequisites.
	if rows := answer.GetRows(); len(rows) > 0 && rows[0].Prerequisite == "" {
		kept = rows[0].Attachments
		if rows[0].Withheld {
			return nil, cli.Refusal(boardpb.Code_CODE_FORBIDDEN, "your token does not reach the files of "+write.Key+", so the edit would drop them",
				"use a token that reaches the item's cause")
		}
	}
	had := transfer.Names(kept)
	for _, name := range detach {
		matches := func(file string) bool { return strings.HasPrefix(file+"/", strings.TrimSuffix(name, "/")+"/") }
		if !slices.ContainsFunc(had, matches) {
			return nil, cli.Refusal(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("the input of %s has no file %q", write.Key, name),
				a.console.Hint("{history $key} shows its files", write.Key))
		}
		kept = slices.DeleteFunc(kept, func(f *boardpb.Attachment) bool { return matches(f.Name) })
	}
	var added []string
	for _, f := range write.Files {
		added = append(added, f.Name)
	}
	kept = slices.DeleteFunc(kept, func(f *boardpb.Attachment) bool { return slices.Contains(added, f.Name) })
	if err := filelist.CheckNames(append(added, transfer.Names(kept)...)); err != nil {
		return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, err.Error(), "remove what is in the way with --detach NAME")
	}
	return kept, nil
}
