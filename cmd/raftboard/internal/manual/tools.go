package manual

import (
	"context"
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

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
	return cli.Leaf(cli.Verb{Use: "version", Short: "Print the version of this binary",
		Example: `raftboard version`,
		Args:    cobra.NoArgs,
		Run: func(context.Context, []string) error {
			o := render.Obj("version", a.version, "go", runtime.Version(), "os", runtime.GOOS, "arch", runtime.GOARCH)
			return a.console.Out.Print(render.View{Object: o, Names: []string{a.version}, Text: VersionLine(a.version)})
		}})
}

func (a *app) completionCommand() *cobra.Command {
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "completion bash|zsh|fish|powershell", Short: "Print the completion script for a shell",
		Example: `eval "$(raftboard completion bash)"`,
		Args:    cobra.ExactArgs(1),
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
		Example: `raftboard docs > REFERENCE.md`,
		Args:    cobra.NoArgs,
		Run: func(context.Context, []string) error {
			_, err := fmt.Fprint(a.console.Stdout, Reference(c.Root()))
			return err
		}})
	c.Hidden = true
	return c
}
