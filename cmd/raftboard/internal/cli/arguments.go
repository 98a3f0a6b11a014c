package cli

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/internal/userfile"
)

// Getenv drops the white space around a value, which secret stores and Windows .env files leave behind.
func Getenv(variable string) string { return strings.TrimSpace(os.Getenv(variable)) }

// checkArguments refuses an argument, flag or variable that is not UTF-8 before the command does anything.
// File names and the command lines of children stay on this machine, so they may hold any bytes.
func checkArguments(cmd *cobra.Command, args []string) (err error) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Changed || mayNameFile(f.Name) {
			return
		}
		what := "--" + f.Name
		if variable := VariableOf(f); Getenv(variable) == f.Value.String() {
			what = variable
		}
		err = cmp.Or(err, userfile.CheckText(what, f.Value.String()))
	})
	// The usage line has the command's name, and then a placeholder for each argument. The last one stands for all further arguments.
	placeholders := strings.Fields(cmd.Use)[1:]
	// Drop the arguments that need no check. Those of a child's command line (CMD in the usage) are among them.
	switch {
	case cmd.Annotations[anyBytesNote] != "":
		args = nil
	// The child's command line is optional and was not given, so all arguments are checked.
	case strings.Contains(cmd.Use, "[-- CMD") && cmd.ArgsLenAtDash() < 0:
	case strings.Contains(cmd.Use, "CMD"):
		args = args[:max(cmd.ArgsLenAtDash(), 0)]
	}
	for i, arg := range args {
		placeholder := ""
		if len(placeholders) > 0 {
			placeholder = strings.Trim(placeholders[min(i, len(placeholders)-1)], "[]…")
		}
		isValue := strings.Contains(placeholder, "VALUE|-") || placeholder == "INPUT|-" || strings.Contains(placeholder, "@FILE") // the code that reads such a value checks it
		isFileName := strings.HasPrefix(placeholder, "FILE") || strings.HasPrefix(arg, "@")
		if !isValue && !isFileName {
			err = cmp.Or(err, userfile.CheckText(fmt.Sprintf("argument %d (%s)", i+1, placeholder), arg))
		}
	}
	return err
}

const anyBytesNote = "raftboard-any-bytes"

// TakingAnyBytes marks a command that copes with arguments that are not UTF-8.
func TakingAnyBytes(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{anyBytesNote: "yes"}
	return c
}

// mayNameFile tells whether a flag takes a local path in some command, and so may hold any bytes. Where a flag of that
// name takes text, as in watch --to, the client refuses bad bytes later.
func mayNameFile(flag string) bool {
	lastWord := flag[strings.LastIndexByte(flag, '-')+1:] // "file" for --token-file
	return slices.Contains([]string{"acks", "attach", "ca", "cacert", "cert", "dir", "download", "exec", "file", "from", "hooks", "import", "key", "out",
		"result", "schema", "to", "value"}, lastWord) && flag != "results-key"
}

func First(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

// AsPattern reads a trailing slash as everything below.
func AsPattern(arg string) string {
	if strings.HasSuffix(arg, "/") {
		return arg + "**"
	}
	return arg
}

func AsPatterns(args []string) (patterns []string) {
	for _, arg := range args {
		patterns = append(patterns, AsPattern(arg))
	}
	return patterns
}
