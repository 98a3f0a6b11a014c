package agents

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// filesCommand groups the verbs of shared files.
func (a *app) filesCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "files", Short: "Edit shared text files without overwriting unseen changes",
		Long: `Files live under /shared_memory, and have ids such as f-3. To replace, insert into, rename or delete
a file, your --loop must have seen its current version. Otherwise nothing is written, and the exit
code is 4.`,
		Example: `raftboard files append /shared_memory/log.txt "port 8970 answers"
raftboard files view /shared_memory/log.txt`},
		a.filesViewCommand(), a.filesCreateCommand(), a.filesStrReplaceCommand(), a.filesInsertCommand(), a.filesAppendCommand(),
		a.filesDeleteCommand(), a.filesRenameCommand(), a.filesNoticeCommand(), a.filesInstructionsCommand())
}

// file sends an operation on shared files, and prints the board's answer. With --loop, the answer to an edit ends with a list
// of the changed files that the loop has not seen.
func (a *app) file(ctx context.Context, cmd *boardpb.Command) error {
	r, err := a.remote.Apply(ctx, cmd)
	if err != nil {
		return err
	}
	return a.console.PrintResult(r, r.GetFile().GetText())
}

func (a *app) filesViewCommand() *cobra.Command {
	var raw bool
	c := cli.Leaf(cli.Verb{Use: "view [PATH|ID[@VERSION]] [FIRST [LAST]]", Short: "Show a file, or list a directory",
		Long: `FIRST and LAST are line numbers. Viewing all of the current version counts as seeing the file.
ID@VERSION shows an earlier version.`,
		Example: `raftboard files view`,
		Args:    cobra.MaximumNArgs(3),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.FileView{Path: state.FilesRoot}
			if len(args) > 0 {
				op.Path = args[0]
				for _, text := range args[1:] {
					n, err := lineNumber(text)
					if err != nil {
						return err
					}
					op.ViewRange = append(op.ViewRange, n)
				}
				if len(args) == 2 {
					op.ViewRange = append(op.ViewRange, -1) // to the end
				}
			}
			if strings.Contains(op.Path, "@") {
				return a.earlierFile(ctx, op, raw)
			}
			r, err := a.remote.Apply(ctx, &boardpb.Command{Op: &boardpb.Command_FileView{FileView: op}})
			switch {
			case err != nil:
				return err
			case !raw:
				return a.console.PrintResult(r, r.GetFile().GetText())
			case r.GetFile().GetDeleted(), r.GetValueGone(): // this is an error, because empty output would look like an empty file
				message, _, _ := strings.Cut(r.GetFile().GetText(), "\n")
				return cli.Refusal(boardpb.Code_CODE_NOT_FOUND, message, a.console.Hint("{files-view} lists the files there are"))
			case r.GetFile().GetPath() == "":
				return exitcode.Usagef("leave --raw out to list its files", "%s is a directory, which has no text", op.Path)
			}
			return a.console.Raw(r.GetValue(), false)
		}})
	c.Flags().BoolVar(&raw, "raw", false, "print only the text, byte for byte")
	return c
}

// earlierFile prints an earlier version of a file. Unlike a view of the current version, that is a plain read, which changes nothing.
func (a *app) earlierFile(ctx context.Context, op *boardpb.FileView, raw bool) error {
	id, _, _ := strings.Cut(op.Path, "@")
	if _, is := state.ParseFileID(id); !is {
		return exitcode.Usagef(a.console.Hint("{files-view} lists the ids"), "%q: a version is named by the id of its file, as f-3@2", op.Path)
	}
	var lines []int64
	if len(op.ViewRange) > 0 { // here a number below 1 stands for the start or the end
		lines = []int64{max(1, op.ViewRange[0]), cmp.Or(max(0, op.ViewRange[1]), -1)}
	}
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	r, err := b.ViewFileVersion(ctx, op.Path, a.remote.Reading(), lines...)
	if err != nil {
		return cli.Refused(err)
	}
	if raw {
		return a.console.Raw(r.Value, false)
	}
	return a.console.PrintResult(r, r.File.Text)
}

func lineNumber(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, exitcode.Usagef("lines count from 1", "%q is no number of a line", text)
	}
	return n, nil
}

func (a *app) filesCreateCommand() *cobra.Command {
	var file string
	c := cli.Leaf(cli.Verb{Use: "create PATH|ID TEXT|-", Short: "Create a file, or replace one that you have seen",
		Example: `raftboard files create /shared_memory/plan.md "1. measure"`,
		Args:    cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			text, err := cli.ReadText(args[1:], file, a.console.In.StoredText)
			if err != nil {
				return err
			}
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileCreate{FileCreate: &boardpb.FileCreate{Path: args[0], Text: text}}})
		}})
	cli.TextFileFlag(c.Flags(), &file)
	return c
}

func (a *app) filesStrReplaceCommand() *cobra.Command {
	var oldFile, newFile string
	c := cli.Leaf(cli.Verb{Use: "str-replace PATH|ID OLD [NEW]", Short: "Replace a text that occurs exactly once in a file",
		Long: `You need not have seen the file. Without NEW, the text is deleted.`,
		Example: `raftboard files append /shared_memory/todo.md "tests: open"
raftboard files str-replace /shared_memory/todo.md open done`,
		Args: cobra.RangeArgs(1, 3),
		Run: func(ctx context.Context, args []string) error {
			old, err := cli.ReadText(args[1:min(2, len(args))], oldFile, a.console.In.StoredText)
			if err != nil {
				return err
			}
			now := ""
			if rest := args[min(2, len(args)):]; len(rest) > 0 || newFile != "" {
				if now, err = cli.ReadText(rest, newFile, a.console.In.StoredText); err != nil {
					return err
				}
			}
			op := &boardpb.FileStrReplace{Path: args[0], OldStr: old, NewStr: now}
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileStrReplace{FileStrReplace: op}})
		}})
	cli.FileFlag(c.Flags(), &oldFile, "old-file", "read the old text from this file")
	cli.FileFlag(c.Flags(), &newFile, "new-file", "read the new text from this file")
	return c
}

func (a *app) filesInsertCommand() *cobra.Command {
	var file string
	c := cli.Leaf(cli.Verb{Use: "insert PATH|ID LINE TEXT|-", Short: "Insert text after a line of a file that you have seen",
		Example: `LOOP=$(raftboard loop open -o name)
raftboard files create /shared_memory/steps.md "1. measure" --loop $LOOP
raftboard files insert /shared_memory/steps.md 0 "Steps" --loop $LOOP`,
		Args: cobra.RangeArgs(2, 3),
		Run: func(ctx context.Context, args []string) error {
			line, err := lineNumber(args[1])
			if err != nil {
				return err
			}
			text, err := cli.ReadText(args[2:], file, a.console.In.StoredText)
			if err != nil {
				return err
			}
			op := &boardpb.FileInsert{Path: args[0], InsertLine: &line, InsertText: text}
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileInsert{FileInsert: op}})
		}})
	cli.TextFileFlag(c.Flags(), &file)
	return c
}

func (a *app) filesAppendCommand() *cobra.Command {
	var file string
	c := cli.Leaf(cli.Verb{Use: "append PATH|ID TEXT|-", Short: "Add lines to the end of a file, creating it if needed",
		Example: `date | raftboard files append /shared_memory/log.txt -`,
		Args:    cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			text, err := cli.ReadText(args[1:], file, a.console.In.StoredText)
			if err != nil {
				return err
			}
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileAppend{FileAppend: &boardpb.FileAppend{Path: args[0], Text: text}}})
		}})
	cli.TextFileFlag(c.Flags(), &file)
	return c
}

func (a *app) filesDeleteCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "delete PATH|ID", Short: "Delete a file or directory that you have seen",
		Example: `LOOP=$(raftboard loop open -o name)
raftboard files create /shared_memory/old.md "1. measure" --loop $LOOP
raftboard files delete /shared_memory/old.md --loop $LOOP`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileDelete{FileDelete: &boardpb.FileDelete{Path: args[0]}}})
		}})
}

func (a *app) filesRenameCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "rename PATH|ID NEWPATH", Short: "Move a file or directory that you have seen to an unused path",
		Example: `LOOP=$(raftboard loop open -o name)
raftboard files create /shared_memory/a.md "1. measure" --loop $LOOP
raftboard files rename /shared_memory/a.md /shared_memory/b.md --loop $LOOP`,
		Args: cobra.ExactArgs(2),
		Run: func(ctx context.Context, args []string) error {
			op := &boardpb.FileRename{Path: args[0], NewPath: args[1]}
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileRename{FileRename: op}})
		}})
}

func (a *app) filesNoticeCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "notice", Short: "Print which files others changed since the last notice",
		Long: `Run it between an agent's turns, and put any output in a user message. A subagent's loop gets no
notices.`,
		Example: `LOOP=$(raftboard loop open -o name)
raftboard files notice --loop $LOOP`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if a.g.Loop == "" {
				return exitcode.Usagef(a.console.Hint("{loop-open}"), "a notice says what a loop has not seen: name it with --loop or RAFTBOARD_LOOP")
			}
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileNotice{FileNotice: &boardpb.FileNotice{}}})
		}})
}

func (a *app) filesInstructionsCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "instructions", Short: "How to use shared files, as text for an agent's system prompt",
		Example: `raftboard files instructions --as scout`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			return a.file(ctx, &boardpb.Command{Op: &boardpb.Command_FileInstructions{FileInstructions: &boardpb.FileInstructions{}}})
		}})
}
