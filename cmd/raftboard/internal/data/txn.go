package data

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
)

func (a *app) txnCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "txn FILE|-", Short: "Several operations on one board, all or nothing, from a JSON document",
		Long: "The document is {\"guards\":[…],\"ops\":[…]}. A guard is one of\n" +
			"  {\"version\":{\"key\":K,\"version\":N}} {\"lease\":{\"key\":K,\"generation\":G}} {\"exists\":K} {\"absent\":K}\n" +
			"and an operation one of\n" +
			"  set, append       key, value, if_version N|\"*\", generation, source, summary, for_claim {key, generation}, cites\n" +
			"  delete            key, if_version, generation\n" +
			"  claim             key, ttl_ms, takeover\n" +
			"  release           key, generation\n" +
			"  complete          key, generation, result, results_key, cites\n" +
			"  fail              key, generation, reason, retry_after_ms\n" +
			"  phase_write       phase, patch, version_read, generation, delete_keys, replace, complete\n" +
			"  post              content, to, desk, label, cites\n" +
			"  file_create, file_append   path, text, fence {key, generation}, as the following\n" +
			"  file_str_replace  path, old_str, new_str\n" +
			"  file_insert       path, insert_line, insert_text\n" +
			"  file_delete       path\n" +
			"  file_rename       path, new_path\n" +
			"Unknown members are refused.",
		Examples: [2]string{`raftboard txn change.json`,
			`echo '{"guards":[{"absent":"draft"}],"ops":[{"set":{"key":"draft","value":1}}]}' | raftboard txn -`},
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			raw, err := a.console.In.Text(args[0])
			if err = cmp.Or(err, userfile.CheckText(userfile.Label(args[0]), string(raw))); err != nil {
				return err
			}
			txn, bad := jsonform.ParseTxn(raw)
			if bad != nil {
				return cmp.Or[error](userfile.Explain(args[0], raw), &exitcode.Refused{Result: bad})
			}
			return a.sendTxn(ctx, txn)
		}})
	return c
}

// sendTxn applies a txn, in a loop of its own if it needs one and none is named.
func (a *app) sendTxn(ctx context.Context, txn *boardpb.Txn) error {
	longest, claims, needsLoop := int64(0), false, false
	for _, op := range txn.GetOps() {
		if c := op.GetClaim(); c != nil {
			claims, longest = true, max(longest, c.GetDurationMs())
		}
		needsLoop = needsLoop || op.GetRelease() != nil || op.GetComplete() != nil || op.GetFail() != nil
	}
	for _, g := range txn.GetGuards() {
		needsLoop = needsLoop || g.GetLease() != nil
	}
	cmd := &boardpb.Command{Op: &boardpb.Command_Txn{Txn: txn}}
	send := a.remote.Apply
	switch {
	case claims && a.g.Loop == "":
		id, err := a.remote.OpenLoop(ctx, cli.LoopTTL(time.Duration(longest)*time.Millisecond), "")
		if err != nil {
			return err
		}
		a.g.Loop = id
		send = func(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
			r, err := a.remote.Apply(ctx, cmd)
			if err != nil {
				a.remote.CloseLoop(ctx, id)
			}
			return r, err
		}
	case needsLoop:
		send = a.remote.ApplyInLoop
	}
	r, err := send(ctx, cmd)
	if err != nil {
		return err
	}
	if claims {
		r.Loop = a.g.Loop
		a.console.Warn("loop %s", r.GetLoop())
	}
	if last := cli.StatusLine(r); last != "" {
		a.console.Warn("%s", last)
	}
	table := &render.Table{Columns: render.Cols("OP", "KEY", "VERSION", "GEN"), Title: fmt.Sprintf("rev %d", r.GetRev())}
	for i, inner := range r.GetResults() {
		a.console.WarnUncounted(inner)
		table.Row(cli.Num(uint64(i)), inner.GetKey(), cli.Num(inner.GetVersion()), cli.Num(inner.GetGeneration()))
	}
	return a.console.Out.Print(render.View{Object: render.From(jsonform.Result(r)), Names: []string{cli.Num(r.GetRev())}, Table: table})
}
