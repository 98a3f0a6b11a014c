package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/transport/invite"
)

// ReadInvitation returns the unchecked text of a join or login string. It comes from the arguments, which are the pieces of
// one string or a lone -, or else from the file. The command's flag for that file is fileFlag.
func (con *Console) ReadInvitation(kind invite.Kind, args []string, file, fileFlag string) (string, error) {
	switch {
	case slices.Equal(args, []string{userfile.Standard}):
		file = userfile.Standard
	case len(args) == 1 && isFile(args[0]):
		return "", exitcode.Usagef(con.Command.CommandPath()+" --"+fileFlag+" FILE", "%s is a file, not a %s string", args[0], kind)
	case len(args) > 0:
		return strings.Join(args, ""), nil
	}
	if file == userfile.Standard && con.StdinTerminal {
		return con.askForInvitation(con.Command.Context(), kind)
	}
	in, err := con.In.Open(file)
	if err != nil {
		return "", err
	}
	defer func() { _ = in.Close() }() // it was only read
	text, err := io.ReadAll(io.LimitReader(userfile.Decoded(in), invite.MaxBytes+1))
	if err != nil {
		return "", exitcode.Usagef("--"+fileFlag+" FILE", "cannot read the %s string from %s: %v", kind, userfile.Label(file), err)
	}
	return string(text), nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// askForInvitation keeps the string off the screen, and out of the shell's history. The terminal is raw throughout, because
// in its line mode it cuts long lines, and hides whether more of a paste is waiting.
func (con *Console) askForInvitation(ctx context.Context, kind invite.Kind) (string, error) {
	fd := int(os.Stdin.Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", err
	}
	defer func() {
		_ = term.Restore(fd, before) // a terminal that is gone needs no echo
		_, _ = fmt.Fprintln(con.Stderr)
	}()
	_, _ = fmt.Fprintf(con.Stderr, "Paste the %s string (it is not shown), and press Enter: ", kind)
	var text string
	read := make(chan error, 1)
	go func() { // nothing can interrupt the read, so after a signal it ends with the process
		var err error
		text, err = readPaste(con.Stdin, con.Stderr)
		read <- err
	}()
	select {
	case err := <-read:
		return text, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// The keys that a raw terminal leaves to its reader.
const (
	keyEarlyEnd  = 0x00 // a Ctrl-D from before the terminal was raw
	keyInterrupt = 0x03
	keyEnd       = 0x04
	keyBackspace = 0x08
	keyEraseLine = 0x15
	keyDelete    = 0x7f
)

// readPaste reads lines until the string is whole or an empty line ends the input. It must not stop earlier, because the shell would run
// any pasted line that is left unread.
func readPaste(terminal io.Reader, prompts io.Writer) (string, error) {
	keys := bufio.NewReaderSize(terminal, invite.MaxBytes)
	var text string
	var line []byte
	for previous := byte(0); ; {
		key, err := keys.ReadByte()
		switch {
		case errors.Is(err, io.EOF), err == nil && (key == keyEnd || key == keyEarlyEnd):
			return text + string(line), nil
		case err != nil:
			return "", err
		case key == keyInterrupt:
			return "", context.Canceled
		case key == keyBackspace, key == keyDelete:
			line = line[:max(len(line)-1, 0)]
		case key == keyEraseLine:
			line = nil
		case key != '\r' && key != '\n':
			line = append(line, key)
		default:
			text += string(line)
			// While more input is buffered, an empty line is part of the paste, and does not end it.
			nothingBuffered := keys.Buffered() == 0
			endsCRLF := key == '\n' && previous == '\r'
			emptyLine := len(line) == 0 && !endsCRLF
			if invite.Whole(text) || nothingBuffered && emptyLine {
				return text, nil
			}
			line = nil
			if nothingBuffered {
				_, _ = fmt.Fprint(prompts, "\r\nThat is not a whole string yet. Paste the rest, or press Enter to stop: ")
			}
		}
		previous = key
	}
}
