package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/spool"
)

// AllRows is the limit of a listing that has none. No board has so many rows, and sums with it fit into any integer.
const AllRows = 1 << 30

// LimitFlag adds the flag that shortens a listing. Its default applies only on a terminal, whose reader sees the note that rows are
// missing. A program would take the first rows for all, so for a pipe or a file the limit becomes AllRows.
func (con *Console) LimitFlag(c *cobra.Command, limit *uint32, name string, onTerminal uint32, usage string) {
	c.Flags().Uint32Var(limit, name, 0, fmt.Sprintf("%s (default: %d on a terminal, otherwise all)", usage, onTerminal))
	c.PreRun = func(c *cobra.Command, _ []string) {
		switch {
		case c.Flags().Changed(name):
		case con.StdoutTerminal:
			*limit = onTerminal
		default:
			*limit = AllRows
		}
	}
}

// CheckLimit refuses a --limit that would list nothing.
func CheckLimit(limit uint32) error {
	if limit == 0 {
		return exitcode.Usagef("--limit 100", "--limit must be above zero")
	}
	return nil
}

// Incomplete is the error of a listing that has printed all that it could get, which is less than was asked for.
func Incomplete(message, hint string) error {
	return &exitcode.Error{Status: exitcode.State, Msg: message, Hint: hint}
}

// NoteNoDisk says that a long listing cannot go to a temporary file.
func (con *Console) NoteNoDisk(cause error) {
	con.Warn("note: the rows stay in memory (%v); set %s to a folder with room for them", cause, spool.DirVariable())
}
