package cli

import (
	"cmp"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

func verbOf(cmd *cobra.Command) string {
	if cmd == nil {
		return ""
	}
	return strings.TrimPrefix(cmd.CommandPath(), "raftboard ")
}

// Hint fills in a template of package hint, and adds this call's global flags to the commands in it. Without those flags, the commands
// would reach another cluster or board, or act under another name.
func (con *Console) Hint(template string, args ...any) string {
	return hint.ShellWith(hint.New(template, args...), con.globalFlags)
}

// Worded is Hint for a hint that has its arguments already.
func (con *Console) Worded(w *boardpb.Wording) string { return hint.ShellWith(w, con.globalFlags) }

// Suggest is Warn for a template of package hint.
func (con *Console) Suggest(template string, args ...any) {
	con.Warn("%s", con.Hint(template, args...))
}

// NodeHint is Hint for a text that a node sent. The candidates are the templates, with their arguments, from which the node may have
// made the text. If none fits, the text comes from another release. It then stays as it is, and a note after it names the flags that its
// commands need.
func (con *Console) NodeHint(text string, candidates ...*boardpb.Wording) string {
	if w := hint.Behind(text, candidates...); w != nil {
		return hint.ShellWith(w, con.globalFlags)
	}
	var wanted hint.Flags
	for _, action := range hint.Actions {
		if strings.Contains(text, "raftboard "+action.Command) {
			wanted |= action.Flags & whereFlags
		}
	}
	if flags := con.globalFlags("", wanted); flags != "" {
		return text + " (add" + flags + " to each command)"
	}
	return text
}

// whereFlags make a command reach the same board.
const whereFlags = hint.Address | hint.Token | hint.Board

// WhyCommand returns the command that a row of "raftboard why" suggests, with this call's global flags. If this program does not know
// the command, the flags go at the end.
func (con *Console) WhyCommand(row *wirepb.WhyRow) string {
	if w := hint.Behind(row.GetCommand(), row.GetCommandWording()); w != nil || row.GetCommand() == "" {
		return hint.ShellWith(w, con.globalFlags)
	}
	return row.GetCommand() + con.globalFlags("", whereFlags)
}

// ErrorText is the text of an error of the client, with global flags in the hint at its end.
func (con *Console) ErrorText(err error) string {
	e, is := errors.AsType[*client.Error](err)
	if !is {
		return err.Error()
	}
	context, isLast := strings.CutSuffix(err.Error(), e.Error())
	if !isLast {
		return err.Error()
	}
	reworded := &client.Error{Result: proto.CloneOf(e.Result)}
	reworded.Result.Hint = con.NodeHint(e.Result.Hint, e.Result.HintWording)
	return context + reworded.Error()
}

// globalFlags returns those of the wanted flags that this call was given and that no variable supplies. command is the
// subcommand that the hint suggests, or "" if that is not known.
func (con *Console) globalFlags(command string, wanted hint.Flags) (flags string) {
	if con.Command == nil {
		return ""
	}
	// The board is named even if a variable chose it, because some hints remove data.
	if wanted&hint.Board != 0 && (con.g.Board != state.DefaultBoard || os.Getenv("RAFTBOARD_BOARD") != "") {
		flags = " -b " + hint.Quote(con.g.Board)
	}
	root := con.Command.Root()
	// Find does not fail, because a test checks that every command in a hint exists.
	suggested, _, _ := root.Find(strings.Fields(command))
	suggested = cmp.Or(suggested, root)
	byDataDir := con.g.DataDir != "" && wanted&hint.Address != 0 && suggested.Flag("data-dir") != nil
	if byDataDir {
		flags += " --data-dir " + hint.Quote(con.g.DataDir)
	}
	for _, global := range []struct {
		name  string
		group hint.Flags
	}{{"endpoints", hint.Address}, {"cacert", hint.Address}, {"cert", hint.Address}, {"key", hint.Address}, {"server-name", hint.Address},
		{"profile", hint.Address}, {"token-file", hint.Token}, {"token", hint.Token}, {"as", hint.As}, {"loop", hint.Loop}} {
		f := root.PersistentFlags().Lookup(global.name)
		value := f.Value.String()
		if f.Name == "endpoints" {
			value = strings.Join(con.g.Endpoints, ",")
		}
		// Each case without a body leaves the flag out.
		switch {
		case f.Name == "loop" && value == "" && wanted&hint.NeedsLoop != 0:
			flags += " --loop LOOP"
		// The flag is not wanted, or was not given, or its variable supplies the same value.
		case wanted&global.group == 0, !f.Changed, value == strings.TrimSpace(os.Getenv(VariableOf(f))):
		// The flag was derived from --data-dir, which the hint repeats instead.
		case byDataDir && global.group == hint.Address && !con.g.Typed(f.Name):
		case suggested.Flag(f.Name) != f: // the command has a flag of its own with this name
		case f.Name == "token":
			// The token itself is not shown, because hints end up in logs.
			flags += " --token TOKEN"
		default:
			flags += " --" + f.Name + " " + hint.Quote(value)
		}
	}
	return flags
}
