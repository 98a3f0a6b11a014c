package phases

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

func (a *app) phaseAuditCommand() *cobra.Command {
	var after uint64
	var to string
	// The value of --to is optional. So "--to -" gives the flag its default, AuditFile, and the - arrives as an argument.
	toStdout := func(args []string) bool { return to == jsonform.AuditFile && slices.Contains(args, userfile.Standard) }
	c := cli.Leaf(cli.Verb{Use: "audit [PHASE]", Short: "List every operation on phases, including refused ones",
		Long: `Reads are summed up for each second and node, and so are a caller's refusals above ten a second. The
board keeps the newest max_audit records.`,
		Example: `raftboard phase audit
raftboard phase audit --to=audit.jsonl`,
		Args: func(cmd *cobra.Command, args []string) error {
			if toStdout(args) {
				args = args[1:] // only the number of arguments matters here, and the - does not count
			}
			return cobra.MaximumNArgs(1)(cmd, args)
		},
		Run: func(ctx context.Context, args []string) error {
			if toStdout(args) {
				at := slices.Index(args, userfile.Standard)
				args = slices.Delete(args, at, at+1)
				to = userfile.Standard
			}
			phase := strings.Join(args, "")
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			if to != "" {
				return a.saveAudit(ctx, b, phase, after, to)
			}
			view := render.View{Table: &render.Table{Empty: "nothing was done to a phase",
				Columns: render.Cols("NUMBER", "TIME", "AGENT", "OPERATION", "PHASE", "VERSION", "STATUS", "KEYS", "REASON", "+LOOP", "+REV")}}
			var records []*boardpb.AuditRecord
			oldest, err := a.eachAudit(ctx, b, phase, after, func(r *boardpb.AuditRecord) error {
				records = append(records, r)
				view.Names = append(view.Names, cli.Num(r.GetNumber()))
				view.Table.Row(cli.Num(r.GetNumber()), render.Time(r.GetWallMs()), r.GetAgent(), jsonform.AuditOperation(r), r.GetPhase(), auditVersions(r),
					jsonform.AuditStatus(r), auditKeys(r), auditReason(r), r.GetLoop(), cli.Num(r.GetRev()))
				return nil
			})
			if err != nil {
				return err
			}
			view.SetList(jsonform.Audit(oldest, records), "records")
			return a.console.Out.Print(view)
		}})
	c.Flags().Uint64Var(&after, "after", 0, "list only the records after this number")
	c.Flags().StringVar(&to, "to", "", "write JSON Lines to a file, given as --to=FILE; --to alone writes "+jsonform.AuditFile)
	c.Flags().Lookup("to").NoOptDefVal = jsonform.AuditFile
	return c
}

// eachAudit walks the records page by page, and warns if the board has dropped some of those that were asked for. It returns the number
// of the oldest record that the board keeps.
func (a *app) eachAudit(ctx context.Context, b *client.Board, phase string, after uint64, each func(*boardpb.AuditRecord) error) (oldest uint64, err error) {
	askedAfter := after
	for {
		got, _, err := b.PhaseAudit(ctx, phase, after, 1000, a.remote.Reading())
		if err != nil {
			return 0, cli.Refused(err)
		}
		oldest = got.GetOldest()
		isFirstPage := after == askedAfter
		if isFirstPage && oldest > askedAfter+1 {
			a.console.Warn("records %d to %d were given up: the setting max_audit of the board keeps more", askedAfter+1, oldest-1)
		}
		for _, r := range got.GetRecords() {
			if err := each(r); err != nil {
				return 0, err
			}
		}
		if after = got.GetNext(); after == 0 {
			return oldest, nil
		}
	}
}

func (a *app) saveAudit(ctx context.Context, b *client.Board, phase string, after uint64, to string) error {
	a.console.ClaimStdout(to)
	n := 0
	err := a.console.Save(to, ": --to=FILE", userfile.Content{Write: func(w io.Writer) error {
		_, err := a.eachAudit(ctx, b, phase, after, func(r *boardpb.AuditRecord) error {
			n++
			_, err := w.Write(append(render.AppendJSON(nil, jsonform.AuditRecord(r), true), '\n'))
			return err
		})
		// The user may have typed "--to FILE" without "=". FILE then arrives as the argument PHASE, which has no records.
		if err == nil && n == 0 && phase != "" {
			return exitcode.Usagef("a file is named with =: --to="+phase, "there is no record of a phase %q, so nothing was written", phase)
		}
		return err
	}})
	if err != nil {
		return err
	}
	return a.console.PrintSaved(to, render.Obj("file", to, "records", n), fmt.Sprintf("saved %s  %d records", to, n))
}

func auditVersions(r *boardpb.AuditRecord) string {
	if r.GetVersionBefore() == r.GetVersionAfter() {
		return cli.Num(r.GetVersionAfter())
	}
	return cli.Num(r.GetVersionBefore()) + "→" + cli.Num(r.GetVersionAfter())
}

func auditKeys(r *boardpb.AuditRecord) string {
	keys := strings.Join(r.GetKeysModified(), " ")
	if n := r.GetKeysOmitted(); n > 0 {
		return fmt.Sprintf("(%d not listed) %s", n, keys) // in front, because a terminal cuts the cell
	}
	return keys
}

func auditReason(r *boardpb.AuditRecord) string {
	if n := r.GetCount(); n > 0 {
		return strings.TrimSpace(fmt.Sprintf("%d times %s", n, r.GetReason()))
	}
	return r.GetReason()
}

func (a *app) phaseExportCommand() *cobra.Command {
	var to string
	var atRev uint64
	var definitions bool
	c := cli.Leaf(cli.Verb{Use: "export", Short: "Print all phases, their data and their conflicts as one document",
		Long:    `It holds only the data that you may read, and no audit records.`,
		Example: `raftboard phase export --definitions -o yaml`,
		Args:    cobra.NoArgs,
		Run: a.remote.OnBoard(func(ctx context.Context, b *client.Board, _ []string) error {
			a.console.ClaimStdout(to)
			var document jsonform.Object
			var rev uint64
			var err error
			if definitions {
				document, rev, err = a.phaseDefinitions(ctx, b, atRev)
			} else {
				document, rev, err = jsonform.PhaseDocument(ctx, b, a.remote.ReadingAt(atRev), a.warnForgottenConflicts)
			}
			if err != nil {
				return cli.Refused(err)
			}
			write := func(w io.Writer) error {
				raw := render.AppendJSON(nil, document, true)
				if definitions && a.console.Out.Form == render.FormYAML {
					return userfile.WriteYAML(w, raw)
				}
				var text bytes.Buffer
				if err := json.Indent(&text, raw, "", "  "); err != nil {
					return err
				}
				_, err := w.Write(append(text.Bytes(), '\n'))
				return err
			}
			to = cmp.Or(to, userfile.Standard)
			if err := a.console.Save(to, "", userfile.Content{Write: write}); err != nil || userfile.IsStdout(to) {
				return err
			}
			return a.console.Out.Print(render.View{Object: render.Obj("file", to, "rev", rev), Names: []string{to}, Text: fmt.Sprintf("saved %s  rev %d", to, rev)})
		})})
	c.Flags().StringVar(&to, "to", "", "write to this file (default: standard output)")
	c.Flags().BoolVar(&definitions, "definitions", false, "print only the definitions, which phase define @FILE reads")
	a.g.AtRevFlag(c, &atRev)
	return c
}
