package data

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

func (a *app) txnCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "txn FILE|-", Short: "Apply several writes at once, all or nothing",
		Long: `The input is JSON: {"guards":[…],"ops":[…]}. If a guard or an operation fails, nothing is written. A
guard is one of:
  {"version":{"key":K,"version":N}}    {"exists":K}
  {"lease":{"key":K,"generation":G}}   {"absent":K}

An operation is {NAME:{FIELDS}}:
  set               key, value, if_version N|"*", generation, source, summary, cites,
                    for_claim {key, generation}
  append            the fields of set, except if_version
  delete            key, if_version, generation
  claim             key, ttl_ms, takeover, max_attempts
  release           key, generation
  complete          key, generation, result, results_key, cites
  fail              key, generation, reason, retry_after_ms
  phase_write       phase, patch, version_read, generation, delete_keys, replace, complete
  post              content, to, desk, label, cites (a transcript message; set posts an item)
  file_create       path, text
  file_append       path, text
  file_str_replace  path, old_str, new_str
  file_insert       path, insert_line, insert_text
  file_delete       path
  file_rename       path, new_path

A file operation also takes fence {key, generation}, a lease that you must still hold.

The example records a decision and queues a review, but only if nobody has changed the draft.`,
		Example: `raftboard set draft '"use Raft"'
echo '{"guards": [{"version": {"key": "draft", "version": 1}}],
  "ops": [{"append": {"key": "decisions", "value": "draft accepted", "cites": ["draft@1"]}},
          {"set": {"key": "claims/review-draft", "value": {"version": 1}}}]}' | raftboard txn -`,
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

// sendTxn applies a transaction. Leases belong to a loop, which is an agent's session on the board, so a
// transaction that claims opens a loop unless --loop names one.
func (a *app) sendTxn(ctx context.Context, txn *boardpb.Txn) error {
	var claims, needsLoop bool
	var longestClaimMs int64
	for _, op := range txn.GetOps() {
		if f := op.GetFail(); f != nil {
			f.Reason = a.g.Mask(f.Reason)
		}
		if c := op.GetClaim(); c != nil {
			claims = true
			longestClaimMs = max(longestClaimMs, c.GetDurationMs())
		}
		endsLease := op.GetRelease() != nil || op.GetComplete() != nil || op.GetFail() != nil
		needsLoop = needsLoop || endsLease
	}
	for _, g := range txn.GetGuards() {
		needsLoop = needsLoop || g.GetLease() != nil
	}
	cmd := &boardpb.Command{Op: &boardpb.Command_Txn{Txn: txn}}
	send := a.remote.Apply
	switch {
	case claims && a.g.Loop == "":
		id, err := a.remote.OpenLoop(ctx, cli.LoopTTL(time.Duration(longestClaimMs)*time.Millisecond), "")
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
		a.console.WarnOfWrite(inner)
		if queuetext.Offered(inner) {
			a.console.Warn("offered %s; %s", inner.GetKey(), queuetext.AfterOffer)
		}
		table.Row(cli.Num(uint64(i)), inner.GetKey(), cli.Num(inner.GetVersion()), cli.Num(inner.GetGeneration()))
	}
	return a.console.Out.Print(render.View{Object: render.From(jsonform.Result(r)), Names: []string{cli.Num(r.GetRev())}, Table: table})
}
