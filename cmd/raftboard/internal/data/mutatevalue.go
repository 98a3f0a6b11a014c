package data

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"
	"unicode/utf8"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// maxOutput leaves room for the indentation that a program such as jq adds to the largest value.
const maxOutput = 16 * state.MaxValueBytes

const (
	stringType = "a string"
	nullType   = "null"
)

var errTooMuch = errors.New("the command printed more than a value can hold")

// typeOf names the type of a JSON document.
func typeOf(value []byte) string {
	switch first, _ := utf8.DecodeRune(bytes.TrimSpace(value)); first {
	case '"':
		return stringType
	case 'n':
		return nullType
	case '{':
		return "an object"
	case '[':
		return "an array"
	case 't', 'f':
		return "a boolean"
	}
	return "a number"
}

// change returns the value that the command makes of the old one.
func (m *mutation) change(ctx context.Context, old []byte) ([]byte, error) {
	unwritten := "nothing was written to " + m.key + ": "
	input := string(compact(old))
	was := typeOf(old)
	if m.text {
		if was != stringType && was != nullType {
			return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, unwritten+"it is "+was+", which --text would turn into a string", "leave out --text")
		}
		input = render.Raw(old).Text()
	}
	output, err := m.run(ctx, withNewline(input))
	// A command that was stopped halfway may still exit with 0. SignalledWithUs is true only once ctx has ended.
	if ctx.Err() != nil || cli.SignalledWithUs(ctx, err) {
		return nil, ctx.Err()
	}
	if err != nil && !errors.Is(err, errTooMuch) {
		// The command has failed. Its exit status is not passed on, because a script could take it for mutate's status for a conflict or an
		// outage.
		return nil, &exitcode.Error{Status: exitcode.Other, Msg: unwritten + err.Error(), Hint: m.hintFor(old)}
	}
	var value []byte
	if err == nil {
		value, err = valueOf(output, input, m.text)
	}
	switch is := typeOf(value); {
	case errors.Is(err, errTooMuch):
		return nil, cli.Refusal(boardpb.Code_CODE_TOO_LARGE, unwritten+err.Error(), "split the value over several keys, or attach it as a file")
	case err != nil:
		return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, unwritten+err.Error(), m.hintFor(old))
	case is == nullType:
		return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, unwritten+"the command printed null", m.hintFor(old))
	case is != was && was != nullType:
		return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST,
			fmt.Sprintf("%sit is %s, but the command printed %s, and only set changes a type", unwritten, was, is), m.hintFor(old))
	// The command probably expected plain text: sed 's/^a/b/' changes nothing, because a JSON string begins with a quote.
	case is == stringType && !m.text && string(value) == input:
		m.console.Warn("note: the value is the same as before; %s", m.hintFor(old))
	}
	return value, nil
}

// run returns what the command prints. The command stays in this process group, so the signals of a terminal or a worker reach it.
func (m *mutation) run(ctx context.Context, input string) ([]byte, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	out := &boundedOutput{overflow: stop}
	cmd := program.Command(m.argv...)
	cmd.Env = cli.AsJob(cmd.Environ())
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = strings.NewReader(input), out, m.console.Stderr, 2*time.Second
	err := m.starter.Run(ctx, cmd)
	switch {
	case len(out.data) > maxOutput:
		return nil, errTooMuch
	case errors.Is(err, exec.ErrWaitDelay):
		return nil, errors.New("the command left a background process that may print more")
	}
	return out.data, job.AsExitError(err)
}

type boundedOutput struct {
	data     []byte
	overflow func()
}

func (o *boundedOutput) Write(p []byte) (int, error) {
	o.data = append(o.data, p...)
	if len(o.data) > maxOutput {
		o.overflow()
		return 0, errTooMuch
	}
	return len(p), nil
}

// valueOf turns a command's output into JSON. It drops a byte order mark and a final line break, unless the input had them.
func valueOf(output []byte, input string, text bool) (value []byte, err error) {
	if userfile.MarkedEncoding(input) == nil {
		if output, err = io.ReadAll(userfile.Decoded(bytes.NewReader(output))); err != nil {
			return nil, err
		}
	}
	switch {
	case len(bytes.TrimSpace(output)) == 0:
		return nil, errors.New("the command printed nothing")
	case !utf8.Valid(output) || bytes.IndexByte(output, 0) >= 0:
		return nil, errors.New("the command's output is not UTF-8 text")
	case text:
		// On Windows, program.Text turns "\r\n" into "\n". A value that already had such line ends must keep them.
		if inputHasCRLF := strings.Contains(withNewline(input), "\r\n"); !inputHasCRLF {
			output = program.Text(output)
		}
		value = render.AppendString(nil, withoutAddedLineBreak(string(output), input))
	default:
		if _, at, why := board.CheckJSON(output); why != "" {
			return nil, fmt.Errorf("the command's output, which begins with %.40q, is not one JSON document: %s at byte %d", output, why, at)
		}
		value = compact(output)
	}
	if len(value) > state.MaxValueBytes {
		return nil, errTooMuch
	}
	return value, nil
}

// withoutAddedLineBreak removes the final line break from the output if the input had none. It keeps a \r with which the input ended.
func withoutAddedLineBreak(output, input string) string {
	line, hasBreak := strings.CutSuffix(output, "\n")
	switch {
	case !hasBreak || strings.HasSuffix(input, "\n"):
		return output
	case strings.HasSuffix(input, "\r"):
		return line
	}
	return strings.TrimSuffix(line, "\r")
}
