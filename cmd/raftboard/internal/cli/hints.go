package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/fsm/state"
	"raftboard/internal/nextstep"
)

func verbOf(cmd *cobra.Command) string {
	if cmd == nil {
		return ""
	}
	return strings.TrimPrefix(cmd.CommandPath(), "raftboard ")
}

// Each pattern is a constant: the start of a command in a text, or a quoted word to skip; and the
// commands that call no node, that concern no single board, that answer everybody alike, and that act in a loop.
var (
	namedCommand    = regexp.MustCompile(` '[^']*'|(?:^|[ (\x60])raftboard( [a-z][a-z-]*)( [a-z][a-z-]*)?`)
	LocalVerbs      = regexp.MustCompile(`^(serve|dev|demo|bench|cert|completion|version|docs|snapshot inspect|board replay)\b`)
	clusterVerbs    = regexp.MustCompile(`^(status|node|token|snapshot|board (list|create|delete|fork|import|close|snapshot))\b`)
	impersonalVerbs = regexp.MustCompile(`^(status|schema|why|claims|get|history|trace|who-read|board settings|(\w+ )?list)$`)
	loopVerbs       = regexp.MustCompile(`^(claim|heartbeat|release|complete|fail|set|append|wait|files .*|phase (lock|renew|unlock|write|complete))$`)
)

// WithGlobalFlags repeats this call's global flags in the commands that a text names. Typed without
// them, those would reach another cluster or board, or act under another name.
func (con *Console) WithGlobalFlags(text string) string {
	if con.Command == nil {
		return text
	}
	var out strings.Builder
	copied := 0
	for _, m := range namedCommand.FindAllStringSubmatchIndex(text, -1) {
		if m[2] < 0 {
			continue
		}
		named, _, _ := con.Command.Root().Find(strings.Fields(text[m[2]:m[1]]))
		if named == nil || !named.HasParent() || OnlyGroups(named) || !strings.HasPrefix(text[m[2]+1:], verbOf(named)) {
			continue
		}
		end := m[2] + 1 + len(verbOf(named))
		arguments := text[end:]
		for _, stop := range []string{";", ", ", "raftboard "} {
			arguments, _, _ = strings.Cut(arguments, stop)
		}
		out.WriteString(text[copied:end] + con.globalFlagsFor(named, strings.Fields(arguments)))
		copied = end
	}
	return out.String() + text[copied:]
}

func (con *Console) globalFlagsFor(named *cobra.Command, given []string) (flags string) {
	verb := verbOf(named)
	if LocalVerbs.MatchString(verb) || slices.Contains(given, "--help") {
		return ""
	}
	// The board is named even if a variable chose it, because some hints remove data.
	if (con.g.Board != state.DefaultBoard || os.Getenv("RAFTBOARD_BOARD") != "") && !clusterVerbs.MatchString(verb) && !slices.Contains(given, "-b") {
		flags = " -b " + nextstep.Quote(con.g.Board)
	}
	for _, name := range []string{"endpoints", "cacert", "cert", "key", "server-name", "token-file", "token", "as", "loop"} {
		f := named.Root().PersistentFlags().Lookup(name)
		value := f.Value.String()
		if name == "endpoints" {
			value = strings.Join(con.g.Endpoints, ",")
		}
		switch {
		case name == "loop" && value == "" && verb == "phase lock" && !slices.Contains(given, "--loop"): // it opens none itself
			flags += " --loop LOOP"
		case !f.Changed, value == strings.TrimSpace(os.Getenv(VariableOf(f))), slices.Contains(given, "--"+name), named.Flag(name) != f:
		case verb == "token create" && strings.HasPrefix(name, "token"): // it takes an operator's, not the one that was refused
		case verb == "phase settle" && named != con.Command && (name == "as" || strings.HasPrefix(name, "token")): // a supervisor types it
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

// Suggest is Warn for a text that names commands.
func (con *Console) Suggest(format string, args ...any) {
	con.Warn("%s", con.WithGlobalFlags(fmt.Sprintf(format, args...)))
}
