package access

import (
	"io"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
)

// stringFile is the file of --out, to which invite writes its string. A container may have no shell to redirect the output.
type stringFile struct {
	path     string
	ifExists string
}

func (f *stringFile) declare(flags *pflag.FlagSet) {
	flags.StringVar(&f.path, "out", userfile.Standard, "write the string to this `file`, which only you can read; - is standard output")
	flags.StringVar(&f.ifExists, "if-exists", "refuse", "what to do if --out exists: refuse, replace, or keep it and invite nobody")
}

func (f stringFile) check(flags *pflag.FlagSet) error {
	switch {
	case !slices.Contains([]string{"refuse", "replace", "keep"}, f.ifExists):
		return exitcode.Usagef("--if-exists replace", "--if-exists %q is none of refuse, replace, keep", f.ifExists)
	case flags.Changed("if-exists") && !f.wanted():
		return exitcode.Usagef("--out FILE", "--if-exists is about the file that --out names")
	}
	return nil
}

func (f stringFile) wanted() bool { return !userfile.IsStdout(f.path) }

func (f stringFile) exists() bool {
	info, err := os.Stat(f.path)
	return err == nil && info.Mode().IsRegular()
}

func (f stringFile) kept() bool { return f.ifExists == "keep" && f.exists() }

// write asks for the string only once the file can be written, so that a wrong path leaves no credential behind.
func (f stringFile) write(invite func() (string, error)) error {
	content := userfile.Content{Write: func(w io.Writer) error {
		text, err := invite()
		if err == nil {
			_, err = io.WriteString(w, text+"\n")
		}
		return err
	}}
	if f.ifExists == "replace" && f.exists() {
		return userfile.Replace(f.path, content)
	}
	return userfile.Create(f.path, ", or add --if-exists replace", content)
}
