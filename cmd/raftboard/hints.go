package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

// nodeRefusal marks a refusal whose hint is still the node's, which names fields instead of flags.
type nodeRefusal struct{ *exitcode.Refused }

func (e nodeRefusal) Unwrap() error { return e.Refused }

func refusedByNode(r *boardpb.Result) error { return nodeRefusal{&exitcode.Refused{Result: r}} }

// advise gives a refusal its final hint, and returns the name of its next step.
func (a *app) advise(ctx context.Context, err error) string {
	e, is := errors.AsType[*exitcode.Refused](err)
	if !is {
		return ""
	}
	e.Result = proto.CloneOf(e.Result)
	step := nextstep.Of(a.describeCall(ctx, e.Result), e.Result)
	if _, is := errors.AsType[nodeRefusal](err); is {
		e.Result.Hint = step.Shell()
	}
	return step.Name
}

// describeCall finds out whether the caller is in its own way, and then adds its loop to r. A read
// that fails here only leaves the hint more general.
func (a *app) describeCall(ctx context.Context, r *boardpb.Result) nextstep.Call {
	call := nextstep.Call{Verb: verbOf(a.command)}
	setTwice := call.Verb == "set" && r.Outcome == boardpb.Outcome_OUTCOME_CONFLICT && r.YourVersion == 0
	fenced := r.Holder != "" && (r.Code == boardpb.Code_CODE_NOT_HOLDER || r.Code == boardpb.Code_CODE_NO_LEASE)
	if !setTwice && !fenced && r.Outcome != boardpb.Outcome_OUTCOME_HELD {
		return call
	}
	defer a.close()
	b, err := a.board(ctx)
	if err != nil {
		return call
	}
	call.Caller, _ = a.me(ctx)
	switch {
	case setTwice && r.Author == call.Caller:
		answer, _, _ := b.Get(ctx, r.Key, client.ReadOptions{})
		call.Mode = answer.GetMode()
	case fenced && r.Holder == call.Caller:
		answer, _, _ := b.Leases(ctx, &wirepb.LeasesQuery{Pattern: r.Key, Holder: call.Caller}, client.ReadOptions{})
		if rows := answer.GetLeases(); len(rows) == 1 && rows[0].Lease.Loop != a.g.loop {
			r.HolderLoop = rows[0].Lease.Loop
		}
	}
	return call
}

func verbOf(cmd *cobra.Command) string {
	if cmd == nil {
		return ""
	}
	return strings.TrimPrefix(cmd.CommandPath(), "raftboard ")
}

// conflictData is what a phase holds after a conflict. Only this answer shows it to a writer who is not the owner.
func conflictData(err error) string {
	e, is := errors.AsType[*exitcode.Refused](err)
	if !is || e.Result.Outcome != boardpb.Outcome_OUTCOME_CONFLICT || !strings.HasPrefix(e.Result.Key, "phase:") || len(e.Result.Value) == 0 {
		return ""
	}
	return oneLine(e.Result.Value)
}

// Each pattern is a constant: the start of a command in a text, or a quoted word to skip; and the
// commands that call no node, that concern no single board, that answer everybody alike, and that act in a loop.
var (
	namedCommand    = regexp.MustCompile(` '[^']*'|(?:^|[ (\x60])raftboard( [a-z][a-z-]*)( [a-z][a-z-]*)?`)
	localVerbs      = regexp.MustCompile(`^(serve|dev|demo|bench|cert|completion|version|docs|snapshot inspect|board replay)\b`)
	clusterVerbs    = regexp.MustCompile(`^(status|node|token|snapshot|board (list|create|delete|fork|import|close|snapshot))\b`)
	impersonalVerbs = regexp.MustCompile(`^(status|schema|why|claims|get|history|trace|who-read|board settings|(\w+ )?list)$`)
	loopVerbs       = regexp.MustCompile(`^(claim|heartbeat|release|complete|fail|set|append|wait|files .*|phase (lock|renew|unlock|write|complete))$`)
)

// withGlobalFlags repeats this call's global flags in the commands that a text names. Typed without
// them, those would reach another cluster or board, or act under another name.
func (a *app) withGlobalFlags(text string) string {
	if a.command == nil {
		return text
	}
	var out strings.Builder
	copied := 0
	for _, m := range namedCommand.FindAllStringSubmatchIndex(text, -1) {
		if m[2] < 0 {
			continue
		}
		named, _, _ := a.command.Root().Find(strings.Fields(text[m[2]:m[1]]))
		if named == nil || named.Example == "" || !strings.HasPrefix(text[m[2]+1:], verbOf(named)) {
			continue
		}
		end := m[2] + 1 + len(verbOf(named))
		arguments := text[end:]
		for _, stop := range []string{";", ", ", "raftboard "} {
			arguments, _, _ = strings.Cut(arguments, stop)
		}
		out.WriteString(text[copied:end] + a.globalFlagsFor(named, strings.Fields(arguments)))
		copied = end
	}
	return out.String() + text[copied:]
}

func (a *app) globalFlagsFor(named *cobra.Command, given []string) (flags string) {
	verb := verbOf(named)
	if localVerbs.MatchString(verb) || slices.Contains(given, "--help") {
		return ""
	}
	// The board is named even if a variable chose it, because some hints remove data.
	if (a.g.board != state.DefaultBoard || os.Getenv("RAFTBOARD_BOARD") != "") && !clusterVerbs.MatchString(verb) && !slices.Contains(given, "-b") {
		flags = " -b " + nextstep.Quote(a.g.board)
	}
	for _, name := range []string{"endpoints", "cacert", "cert", "key", "server-name", "token-file", "token", "as", "loop"} {
		f := named.Root().PersistentFlags().Lookup(name)
		value := f.Value.String()
		if name == "endpoints" {
			value = strings.Join(a.g.endpoints, ",")
		}
		switch {
		case !f.Changed, value == strings.TrimSpace(os.Getenv(variableOf(f))), slices.Contains(given, "--"+name), named.Flag(name) != f:
		case verb == "token create" && strings.HasPrefix(name, "token"): // it takes an operator's, not the one that was refused
		case name == "as" && impersonalVerbs.MatchString(verb):
		case name == "loop" && (!loopVerbs.MatchString(verb) || slices.Contains(given, "--as")):
		case name == "token":
			flags += " --token TOKEN" // hints end up in logs
		default:
			flags += " --" + name + " " + nextstep.Quote(value)
		}
	}
	return flags
}

// suggest is warn for a text that names commands.
func (a *app) suggest(format string, args ...any) {
	a.warn("%s", a.withGlobalFlags(fmt.Sprintf(format, args...)))
}
