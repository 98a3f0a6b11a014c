package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
)

// textFileNote marks a flag that reads a file in place of a text argument. Its value says when the argument is a text.
const (
	textFileNote = "raftboard-text-file"
	always       = "always"
	onlyWithText = "only with --text"
)

// FileFlag declares a flag that reads a file in place of a text argument.
func FileFlag(fs *pflag.FlagSet, file *string, name, usage string) {
	fs.StringVar(file, name, "", usage)
	annotate(fs, name, textFileNote, always)
}

// TextFileFlag declares the usual --file of a command that takes a text.
func TextFileFlag(fs *pflag.FlagSet, file *string) { FileFlag(fs, file, "file", fileUsage) }

// RefuseFlagsInText keeps a text from naming a file. A script that passes "$text" cannot stop it from being --file=.env, but one
// variable never makes two words. So where a command could take another text, a flag that sends a file must stand apart from its path.
// line is the command line as it was typed.
func RefuseFlagsInText(cmd *cobra.Command, line []string) error {
	fs := cmd.Flags()
	hasAllArguments := cmd.ValidateArgs(append(slices.Clone(fs.Args()), "text")) != nil // so no other word was meant as the text
	if !takesText(fs) || hasAllArguments {
		return nil
	}
	if dash := slices.Index(line, "--"); dash >= 0 {
		line = line[:dash]
	}
	for _, word := range line {
		long, isLong := strings.CutPrefix(word, "--")
		name, _, isJoined := strings.Cut(long, "=")
		if !isLong || !isJoined || !fs.Changed(name) {
			continue
		}
		sendsFile := name == "attach" || name == "from" || fs.Lookup(name).Annotations[textFileNote] != nil
		isNumber := fs.Lookup(name).Value.Type() == "uint64" // as --from of a digest is
		if sendsFile && !isNumber {
			return exitcode.Usagef("to send the file, write --"+name+" and its path as two words; to send these very characters, put -- before them",
				"%q could be a text or a flag that names a file, so nothing was sent", word)
		}
	}
	return nil
}

func takesText(fs *pflag.FlagSet) (takes bool) {
	withText, _ := fs.GetBool("text") // false if there is no such flag
	fs.VisitAll(func(f *pflag.Flag) {
		when := First(f.Annotations[textFileNote])
		takes = takes || when == always || when == onlyWithText && withText
	})
	return takes
}
