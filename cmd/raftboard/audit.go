package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// auditFile is where the audit goes unless another name is given.
const auditFile = "blackboard-audit.jsonl"

// auditCommands show what was done to phases, and the phases as one document.
func (a *app) auditCommands() []*cobra.Command {
	return []*cobra.Command{a.phaseAuditCommand(), a.phaseExportCommand()}
}

func (a *app) phaseAuditCommand() *cobra.Command {
	var after uint64
	var to string
	c := leaf(verb{use: "audit [PHASE]", short: "What was done to phases, or tried to: one record for every command, refused ones too",
		long: "Reads by others have a record for each second and node, with their count. Refusals of one principal above ten a second are\n" +
			"summed up. The newest are kept, as many as the board's setting max_audit says. With --to they are written as JSON\n" +
			"lines, to " + auditFile + " if no name is given; a name follows =.",
		examples: [2]string{`raftboard phase audit research`, `raftboard phase audit --to=audit.jsonl`},
		args:     cobra.MaximumNArgs(1),
		run: func(ctx context.Context, args []string) error {
			defer a.close()
			phase := strings.Join(args, "")
			b, err := a.board(ctx)
			if err != nil {
				return err
			}
			if to != "" {
				return a.saveAudit(ctx, b, phase, after, to)
			}
			view := render.View{Lines: []render.Object{}, Table: &render.Table{Empty: "nothing was done to a phase",
				Columns: render.Cols("NUMBER", "TIME", "AGENT", "OPERATION", "PHASE", "VERSION", "STATUS", "KEYS", "REASON", "+LOOP", "+REV")}}
			oldest, err := a.eachAudit(ctx, b, phase, after, func(r *boardpb.AuditRecord) error {
				view.Lines, view.Names = append(view.Lines, auditObject(r)), append(view.Names, num(r.GetNumber()))
				view.Table.Row(num(r.GetNumber()), render.Time(r.GetWallMs()), r.GetAgent(), auditOperation(r), r.GetPhase(), auditVersions(r),
					auditStatus(r), auditKeys(r), auditReason(r), r.GetLoop(), num(r.GetRev()))
				return nil
			})
			if err != nil {
				return err
			}
			view.Object = render.Obj("oldest", oldest, "records", view.Lines)
			return a.out.Print(view)
		}})
	c.Flags().Uint64Var(&after, "after", 0, "only records behind this number")
	c.Flags().StringVar(&to, "to", "", "write them to this file")
	c.Flags().Lookup("to").NoOptDefVal = auditFile
	return c
}

// eachAudit walks the records page by page, and says if some are no longer kept.
func (a *app) eachAudit(ctx context.Context, b *client.Board, phase string, after uint64, each func(*boardpb.AuditRecord) error) (oldest uint64, err error) {
	first := after
	for {
		got, _, err := b.PhaseAudit(ctx, phase, after, 1000, a.reading())
		if err != nil {
			return 0, refused(err)
		}
		if oldest = got.GetOldest(); after == first && oldest > first+1 {
			a.warn("records %d to %d were given up: the setting max_audit of the board keeps more", first+1, oldest-1)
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
	if err := absent(to, ": --to=FILE"); err != nil {
		return err
	}
	n := 0
	err := newFile(to, "", func(w io.Writer) error {
		_, err := a.eachAudit(ctx, b, phase, after, func(r *boardpb.AuditRecord) error {
			n++
			_, err := w.Write(append(render.AppendJSON(nil, auditObject(r), true), '\n'))
			return err
		})
		if err == nil && n == 0 && phase != "" { // --to FILE, without =, takes the file for a phase
			return exitcode.Usagef("a file is named with =: --to="+phase, "there is no record of a phase %q, so nothing was written", phase)
		}
		return err
	}, nil)
	if err != nil {
		return err
	}
	return a.out.Print(render.View{Object: render.Obj("file", to, "records", n), Names: []string{to}, Text: fmt.Sprintf("saved %s  %d records", to, n)})
}

func auditOperation(r *boardpb.AuditRecord) string {
	return exitcode.EnumWord(r.GetOperation().String(), "AUDIT_OPERATION_")
}

func auditStatus(r *boardpb.AuditRecord) string {
	return exitcode.EnumWord(r.GetStatus().String(), "AUDIT_STATUS_")
}

func auditVersions(r *boardpb.AuditRecord) string {
	if r.GetVersionBefore() == r.GetVersionAfter() {
		return num(r.GetVersionAfter())
	}
	return num(r.GetVersionBefore()) + "→" + num(r.GetVersionAfter())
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

// auditObject has the members in the order of SPEC PH-17.
func auditObject(r *boardpb.AuditRecord) render.Object {
	o := render.Obj("timestamp", render.Time(r.GetWallMs()), "agent", r.GetAgent())
	o.AddSet("acting_for", r.GetActingFor())
	o.AddSet("loop", r.GetLoop())
	o = append(o, render.Obj("phase", r.GetPhase(), "operation", auditOperation(r), "version_before", r.GetVersionBefore(),
		"version_after", r.GetVersionAfter(), "keys_modified", append([]string{}, r.GetKeysModified()...))...)
	o.AddSet("keys_omitted", uint64(r.GetKeysOmitted()))
	o.Add("conflict_detected", r.GetConflictDetected())
	o.AddSet("strategy", r.GetStrategy())
	o.Add("status", auditStatus(r))
	o.AddSet("reason", r.GetReason())
	o.Add("rev", r.GetRev())
	o.AddSet("execution", r.GetExecution())
	o.AddSet("count", r.GetCount())
	o.Add("number", r.GetNumber())
	return o
}

func (a *app) phaseExportCommand() *cobra.Command {
	var to string
	var atRev uint64
	c := leaf(verb{use: "export", short: "The phases of a board with the data you may read, and their conflicts, as one document",
		long:     "The audit is a file of its own: raftboard phase audit --to.",
		examples: [2]string{`raftboard phase export`, `raftboard phase export --to blackboard.json --as supervisor`},
		args:     cobra.NoArgs,
		run: func(ctx context.Context, _ []string) error {
			defer a.close()
			b, err := a.board(ctx)
			if err != nil {
				return err
			}
			document, rev, err := a.phaseDocument(ctx, b, atRev)
			if err != nil {
				return err
			}
			write := func(w io.Writer) error {
				var text bytes.Buffer
				if err := json.Indent(&text, render.AppendJSON(nil, document, true), "", "  "); err != nil {
					return err
				}
				_, err := w.Write(append(text.Bytes(), '\n'))
				return err
			}
			if to == "" {
				return write(render.Document(a.stdout, a.stdoutTerminal))
			}
			if err := newFile(to, "", write, nil); err != nil {
				return err
			}
			return a.out.Print(render.View{Object: render.Obj("file", to, "rev", rev), Names: []string{to}, Text: fmt.Sprintf("saved %s  rev %d", to, rev)})
		}})
	c.Flags().StringVar(&to, "to", "", "write it to this file instead of standard output")
	a.atRevFlag(c, &atRev)
	return c
}

// phaseDocument gathers the phases as they were right after one commit; 0 is the newest.
func (a *app) phaseDocument(ctx context.Context, b *client.Board, atRev uint64) (o render.Object, rev uint64, err error) {
	about, err := a.describe(ctx, b)
	if err != nil {
		return nil, 0, err
	}
	phases, conflicts := render.Object{}, []render.Object{}
	for after := ""; ; {
		got, at, err := b.PhasesWithData(ctx, after, 1000, a.readingAt(atRev))
		if err != nil {
			return nil, 0, refused(err)
		}
		for _, row := range got.GetPhases() {
			phases.Add(row.GetPhase().GetId(), documentPhase(row))
		}
		atRev = at.Rev // of the next page, and of the conflicts
		if after = got.GetNext(); after == "" {
			break
		}
	}
	for after := ""; ; {
		got, _, err := b.PhaseConflicts(ctx, &wirepb.ConflictsQuery{Decided: true, Limit: 200, After: after}, a.readingAt(atRev))
		if err != nil {
			return nil, 0, refused(err)
		}
		for _, c := range got.GetConflicts() {
			conflicts = append(conflicts, conflictObject(c))
		}
		if after = got.GetNext(); after == "" {
			a.warnForgottenConflicts(got)
			break
		}
	}
	execution := a.execution
	if execution == "" {
		begun, _, err := b.Executions(ctx, a.readingAt(atRev))
		if err != nil {
			return nil, 0, refused(err)
		}
		for _, v := range begun {
			execution = v.GetId()
		}
	}
	return render.Obj("session_id", about.GetHead().GetIncarnation(), "created_at", render.Time(about.GetHead().GetCreatedWallMs()),
		"board", a.g.board, "execution_id", execution, "rev", atRev, "phases", phases, "conflicts", conflicts,
		"audit_log", auditFile), atRev, nil
}

// documentPhase is a phase in a document. Who holds the lock and until when are both null where
// nobody does; data that the caller may not read is null, and there is none at version 0.
func documentPhase(row *wirepb.PhaseAnswer) render.Object {
	p := row.GetPhase()
	var owner, lockedBy, lockedUntil, data any
	if p.GetOwner() != "" {
		owner = p.GetOwner()
	}
	if row.GetLockedBy() != "" {
		lockedBy, lockedUntil = row.GetLockedBy(), render.Time(row.GetLockedUntilWallMs())
	}
	switch d := row.GetData(); {
	case d != nil:
		data = render.Raw(d.GetData())
	case p.GetVersion() == 0:
		data = render.Object{}
	}
	o := render.Obj("name", p.GetName(), "status", phaseStatus(p), "owner", owner, "version", p.GetVersion(), "data", data,
		"locked_by", lockedBy, "locked_until", lockedUntil, "lock_generation", row.GetLockGeneration(),
		"dependencies", append([]string{}, p.GetDependencies()...))
	expected, inputs := render.Object{}, render.Object{}
	for _, x := range p.GetExpected() {
		expected.Add(x.GetKey(), x.GetType())
	}
	for _, in := range p.GetInputs() {
		inputs.Add(in.GetPhase(), in.GetVersion())
	}
	return append(o, render.Obj("expected_data", expected, "strict", p.GetStrict(), "inputs", inputs, "stale_inputs", p.GetStaleInputs())...)
}
