package boards

import (
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/transport/compressed"
)

// compression decides whether a command compresses the file that it saves.
type compression struct {
	on   compressed.Flag
	flag *pflag.Flag
}

func (z *compression) declare(c *cobra.Command) {
	z.flag = c.Flags().VarPF(&z.on, "compress", "", "compress the file with zstd (default: if its name ends in .zst)")
	z.flag.NoOptDefVal = "true"
	checkCount := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		for _, arg := range args {
			// The user meant the word as the method of --compress, but it would become the name of a file or a board.
			if z.flag.Changed && (arg == "zstd" || arg == "gzip") {
				return exitcode.Usagef("leave out the word "+arg, "--compress takes no method, and always uses zstd")
			}
		}
		return checkCount(c, args)
	}
}

// decide turns compression on if the file's name ends in .zst or .zstd, unless --compress was given.
func (z *compression) decide(console *cli.Console, path string) error {
	ending := strings.ToLower(filepath.Ext(path))
	if !z.flag.Changed {
		z.on = ending == compressed.Suffix || ending == ".zstd"
	}
	if slices.Contains([]string{".gz", ".tgz", ".xz", ".bz2", ".lz4", ".zip"}, ending) {
		console.Warn("warning: the file will not be in the format that %s stands for; for a compressed file, end the name in .zst", ending)
	}
	if bool(z.on) && userfile.IsStdout(path) && console.StdoutTerminal {
		return exitcode.Usagef("add --to board.jsonl.zst", "compressed data is binary, and standard output is a terminal")
	}
	return nil
}

// of wraps the content so that it is written compressed and unpacked for its check. Without compression, it returns plain.
func (z *compression) of(plain userfile.Content) userfile.Content {
	if !z.on {
		return plain
	}
	return userfile.Content{
		Write: func(w io.Writer) error { return compressed.Write(w, plain.Write) },
		Check: func(r io.Reader) error { return compressed.Read(r, plain.Check) },
	}
}
