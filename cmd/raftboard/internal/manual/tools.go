package manual

import (
	"context"
	"fmt"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
)

type app struct {
	console *cli.Console
	version string
}

// Commands returns the top-level commands of this package.
func Commands(console *cli.Console, version string) []*cobra.Command {
	a := &app{console: console, version: version}
	return []*cobra.Command{a.versionCommand(), a.completionCommand(), a.docsCommand()}
}

// VersionLine is what `version` and --version say.
func VersionLine(version string) string {
	return fmt.Sprintf("raftboard %s (%s, %s/%s)", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func (a *app) versionCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "version", Short: "Version of this binary",
		Examples: [2]string{`raftboard version`, `raftboard version -o json`},
		Args:     cobra.NoArgs,
		Run: func(context.Context, []string) error {
			o := render.Obj("version", a.version, "go", runtime.Version(), "os", runtime.GOOS, "arch", runtime.GOARCH)
			return a.console.Out.Print(render.View{Object: o, Names: []string{a.version}, Text: VersionLine(a.version)})
		}})
}

func (a *app) completionCommand() *cobra.Command {
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "completion bash|zsh|fish|powershell", Short: "Print the completion script of a shell",
		Examples: [2]string{`source <(raftboard completion bash)`,
			`raftboard completion fish > ~/.config/fish/completions/raftboard.fish`},
		Args: cobra.ExactArgs(1),
		Run: func(_ context.Context, args []string) error {
			root := c.Root()
			switch args[0] {
			case "bash":
				return root.GenBashCompletionV2(a.console.Stdout, true)
			case "zsh":
				return root.GenZshCompletion(a.console.Stdout)
			case "fish":
				return root.GenFishCompletion(a.console.Stdout, true)
			case "powershell":
				return root.GenPowerShellCompletionWithDesc(a.console.Stdout)
			}
			return exitcode.Usagef("raftboard completion bash", "%q is none of bash, zsh, fish, powershell", args[0])
		}})
	c.ValidArgs = []string{"bash", "zsh", "fish", "powershell"}
	return c
}

// docsCommand writes the reference; a test compares it with the copy in the repository.
func (a *app) docsCommand() *cobra.Command {
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "docs", Short: "Write the reference of all commands as Markdown",
		Examples: [2]string{`raftboard docs > cmd/raftboard/REFERENCE.md`, `raftboard docs | less`},
		Args:     cobra.NoArgs,
		Run: func(context.Context, []string) error {
			_, err := fmt.Fprint(a.console.Stdout, Reference(c.Root()))
			return err
		}})
	c.Hidden = true
	return c
}

// Reference is every command in the order of the tree.
func Reference(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString("# raftboard: commands\n\nWritten by `raftboard docs`; do not edit.\n\n## Global flags\n\n")
	b.WriteString(flagList(root.PersistentFlags()))
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		for _, c := range cmd.Commands() {
			if c.Hidden {
				continue
			}
			if c.HasAvailableSubCommands() && c.Example == "" { // it only groups others
				walk(c)
				continue
			}
			fmt.Fprintf(&b, "\n## %s\n\n%s.\n\n    %s\n", c.CommandPath(), c.Short, strings.TrimSuffix(c.UseLine(), " [flags]"))
			if c.Long != "" {
				fmt.Fprintf(&b, "\n%s\n", c.Long)
			}
			fmt.Fprintf(&b, "\nExamples:\n\n%s\n", "  "+strings.ReplaceAll(c.Example, "\n", "\n  "))
			if flags := c.NonInheritedFlags(); flags.HasAvailableFlags() {
				b.WriteString("\n" + flagList(flags))
			}
			walk(c)
		}
	}
	walk(root)
	return b.String()
}

func flagList(fs *pflag.FlagSet) string {
	var b strings.Builder
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		fmt.Fprintf(&b, "- `--%s`", f.Name)
		if f.Shorthand != "" {
			fmt.Fprintf(&b, ", `-%s`", f.Shorthand)
		}
		fmt.Fprintf(&b, " (%s", f.Value.Type())
		if f.DefValue != "" && f.DefValue != "[]" && f.DefValue != "false" && f.DefValue != "0" {
			fmt.Fprintf(&b, ", default `%s`", strings.Trim(f.DefValue, "[]"))
		}
		if v := cli.VariableOf(f); v != "" {
			fmt.Fprintf(&b, ", variable `%s`", v)
		}
		fmt.Fprintf(&b, "): %s\n", f.Usage)
	})
	return b.String()
}
