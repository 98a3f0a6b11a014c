package boards

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

func (a *app) attachmentsCommand() *cobra.Command {
	var request wirepb.CheckAttachmentsRequest
	check := cli.Leaf(cli.Verb{Use: "check [BOARD]", Short: "Name the attached files that the store has lost (operators only)",
		Long: `It checks all boards unless you name one, and exits with 1 if a file is missing or damaged. After a
restore into a new cluster, it also copies the files that the store has under the old cluster's id.`,
		Example: `raftboard attachments check --verify`,
		Args:    cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			request.Board = cli.First(args)
			if len(args) == 0 && a.g.Typed("board") {
				request.Board = a.g.Board
			}
			total, err := a.checkAttachments(ctx, &request)
			if err != nil {
				return err
			}
			view := render.View{Text: checkedText(total)}
			problems := []jsonform.Object{}
			for _, p := range total.Problems {
				view.Names = append(view.Names, p.Ref)
				problems = append(problems, append(jsonform.Obj("board", p.Board, "ref", p.Ref, "problem", p.Problem), jsonform.Attachment(p.Attachment)...))
			}
			view.SetList(jsonform.Obj("files", total.Files, "copied", total.Copied, "problems", problems), "problems")
			return cmp.Or(a.console.Out.Print(view), a.lostFiles("", total.Problems))
		}})
	check.Flags().BoolVar(&request.Verify, "verify", false, "also read every byte, and compare it with its checksum")
	check.Flags().BoolVar(&request.AcceptStore, "accept-store", false, "use this store from now on, although it lacks the cluster's files or a copy of the cluster has used it")
	check.ValidArgsFunction = a.completer.Boards
	return cli.Noun(cli.Verb{Use: "attachments", Short: "Check the store that holds the attached files",
		Long:    `post, set, append, complete and edit attach files with --attach. get and results fetch them with --download.`,
		Example: `raftboard attachments check`}, check)
}

func (a *app) checkAttachments(ctx context.Context, request *wirepb.CheckAttachmentsRequest) (*wirepb.CheckAttachmentsResponse, error) {
	c, err := a.remote.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	progress := a.console.NewProgressLine()
	defer a.console.ShowProgress("")
	total, err := c.CheckAttachments(ctx, request, func(r *wirepb.CheckAttachmentsResponse) {
		if r.Files > 0 {
			progress.Update("checking attached files: %d of %d", r.Checked, r.Files)
		}
	})
	return total, cli.Refused(err)
}

func checkedText(total *wirepb.CheckAttachmentsResponse) string {
	lines := []string{"checked " + cli.CountOf(total.Files, "attached file")}
	if total.Copied > 0 {
		lines[0] += fmt.Sprintf(", and copied %d from another cluster", total.Copied)
	}
	for _, p := range total.Problems {
		lines = append(lines, fmt.Sprintf("%s: %q of %s on board %s", p.Problem, p.Attachment.GetName(), p.Ref, p.Board))
	}
	return strings.Join(lines, "\n")
}

// lostFiles returns an error that counts the missing or damaged files, or nil if there are none. Its message begins with lead. Like the
// store, it counts equal content once, however many versions refer to it.
func (a *app) lostFiles(lead string, problems []*wirepb.AttachmentProblem) error {
	lost := map[string]bool{}
	for _, p := range problems {
		lost[p.Attachment.GetSha256()] = true
	}
	if len(lost) == 0 {
		return nil
	}
	return &exitcode.Error{Status: exitcode.Other, Msg: lead + "the store has no sound copy of " + cli.CountOf(len(lost), "file"),
		Hint: a.console.Hint("restore a backup that holds the files (a scheduled one needs its folder files beside it), " +
			"copy the store's backup into the store, or attach the same content to a new key; then run {attachments-check --verify}")}
}

// checkRestored returns the attached files that the store lacks for boards that have just been restored.
func (a *app) checkRestored(ctx context.Context, boards []string) ([]*wirepb.AttachmentProblem, error) {
	var lost []*wirepb.AttachmentProblem
	for _, name := range boards {
		total, err := a.checkAttachments(ctx, &wirepb.CheckAttachmentsRequest{Board: name})
		if err != nil {
			a.console.WarnOfLoss("%s", a.console.Hint("the restore is complete, but its files were not checked; to do that: {attachments-check}"))
			return nil, err
		}
		say := a.console.Warn
		lost = append(lost, total.Problems...)
		if len(total.Problems) > 0 {
			say = a.console.WarnOfLoss
		}
		say("board %s: %s", name, checkedText(total))
	}
	return lost, nil
}
