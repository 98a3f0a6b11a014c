package cli

import (
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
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

// WarnOfDroppedValues warns of each flag that takes one text but was given several, as in --next A --next B. That is no error, because
// scripts override a flag by repeating it. Overriding is common for the global flags and for those of serve and dev, so these get no
// warning. line is the command line as it was typed.
func (con *Console) WarnOfDroppedValues(cmd *cobra.Command, line []string) {
	if cmd.Name() == "serve" || cmd.Name() == "dev" {
		return
	}
	if end := len(line) - cmd.Flags().NArg(); end >= 0 && slices.Equal(line[end:], cmd.Flags().Args()) {
		line = line[:end] // the flags among these arguments belong to another program
	}
	// The flags keep only their last values, so parse the line again to see all of them.
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.SetOutput(io.Discard)
	again.AddFlagSet(cmd.Flags())
	values := map[string][]string{}
	_ = again.ParseAll(line, func(f *pflag.Flag, value string) error { // cobra has accepted this line already
		if f.Value.Type() != "string" {
			return nil
		}
		isGlobal := con.g.flags.Lookup(f.Name) == f
		if !isGlobal && !slices.Contains(values[f.Name], value) {
			values[f.Name] = append(values[f.Name], value)
			if len(values[f.Name]) == 2 {
				con.Warn("warning: --%s takes one value, so only the last one counts", f.Name)
			}
		}
		return nil
	})
}
