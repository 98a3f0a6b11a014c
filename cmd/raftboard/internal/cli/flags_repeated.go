package cli

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
)

// CommaList is a flag whose value is a text with commas. Repeating the flag adds to it.
type CommaList string

func (l *CommaList) String() string { return string(*l) }
func (l *CommaList) Type() string   { return "stringArray" }

func (l *CommaList) Set(text string) error {
	if *l != "" && text != "" {
		*l += ","
	}
	*l += CommaList(text)
	return nil
}

const repeatableNote = "raftboard-repeatable"

// Repeatable marks flags that are declared with Func, and that keep every value which they are given.
func Repeatable(fs *pflag.FlagSet, names ...string) {
	for _, name := range names {
		annotate(fs, name, repeatableNote, "yes")
	}
}

func takesSeveral(f *pflag.Flag) bool {
	kind := f.Value.Type()
	return strings.HasSuffix(kind, "Slice") || strings.HasSuffix(kind, "Array") || f.Annotations[repeatableNote] != nil
}

// RefuseDroppedValues refuses a flag that takes one value but was given several, as in --for ann --for bob. The commands that run
// a node are exempt, because a unit file or a chart overrides their defaults in that way. So are the global flags, which a shell's
// alias or a wrapper often gives first. line is the command line as it was typed.
func RefuseDroppedValues(cmd *cobra.Command, line []string) error {
	if slices.Contains([]string{"serve", "dev", "demo-node"}, cmd.Name()) {
		return nil
	}
	if end := len(line) - cmd.Flags().NArg(); end >= 0 && slices.Equal(line[end:], cmd.Flags().Args()) {
		line = line[:end] // the flags among these arguments belong to another program
	}
	// The flags keep only their last values, so parse the line again to see all of them.
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.SetOutput(io.Discard)
	again.AddFlagSet(cmd.Flags())
	values, repeated := map[string]string{}, ""
	_ = again.ParseAll(line, func(f *pflag.Flag, value string) error { // cobra has accepted this line already
		isGlobal := cmd.Root().PersistentFlags().Lookup(f.Name) == f
		if earlier, seen := values[f.Name]; seen && earlier != value && !takesSeveral(f) && !isGlobal {
			repeated = cmp.Or(repeated, f.Name)
		}
		values[f.Name] = value
		return nil
	})
	if repeated == "" {
		return nil
	}
	// The values are not shown, because one may be a secret.
	return exitcode.Usagef("give --"+repeated+" once; for several values, run the command once for each", "--%s takes one value, but was given different ones", repeated)
}
