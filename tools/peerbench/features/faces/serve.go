package faces

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"

	"raftboard/tools/peerbench/features/input"
)

// task does what an order says, and returns what it has read.
type task func(context.Context, Order) (any, error)

// face is a connection to one board.
type face interface {
	tasks() map[string]task
	// children sums up the child processes since the face was opened.
	children() (Children, error)
	close()
}

// inProcess is a face without child processes.
type inProcess struct{}

func (inProcess) children() (Children, error) { return Children{}, nil }

// Serve is the client of the named face, until its input ends. It runs the raftboard of the current directory.
func Serve(ctx context.Context, name string) error {
	open := map[string]func(context.Context, string) (face, error){"go": openGo, "http": openHTTP, "cli": openCLI, "mcp": openMCP}[name]
	lines, answers := bufio.NewScanner(os.Stdin), json.NewEncoder(os.Stdout)
	lines.Buffer(nil, math.MaxInt)
	var board string
	var f face
	for lines.Scan() {
		var o Order
		err := json.Unmarshal(lines.Bytes(), &o)
		if err == nil && o.Board != board {
			if f != nil {
				f.close()
			}
			board = o.Board
			f, err = open(ctx, board)
		}
		if err == nil {
			err = takeTurn(ctx, f, o, lines, answers)
		}
		if err != nil {
			return fmt.Errorf("%s through %s: %w", o.Task, name, err)
		}
	}
	return lines.Err()
}

func takeTurn(ctx context.Context, f face, o Order, lines *bufio.Scanner, answers *json.Encoder) error {
	do, isOffered := f.tasks()[o.Task]
	before, err := f.children()
	if err != nil {
		return err
	}
	if err := answers.Encode(isOffered); err != nil || !isOffered {
		return err
	}

	lines.Scan()
	read, err := do(ctx, o)
	if err != nil {
		return err
	}
	after, err := f.children()
	if err != nil {
		return err
	}
	if err := answers.Encode(Children{after.CPUMillis - before.CPUMillis, after.StartMillis - before.StartMillis}); err != nil {
		return err
	}

	lines.Scan()
	return answers.Encode(read)
}

// each calls one function for the things in turn, and collects what it returns.
func each[In, Out any](things []In, do func(In) (Out, error)) ([]Out, error) {
	var all []Out
	for _, thing := range things {
		out, err := do(thing)
		if err != nil {
			return nil, err
		}
		all = append(all, out)
	}
	return all, nil
}

// write is each for writes, which read nothing.
func write[In any](things []In, do func(In) error) (any, error) {
	_, err := each(things, func(thing In) (any, error) { return nil, do(thing) })
	return nil, err
}

// Encode leaves < and > as they are, like the clients of all languages.
func Encode(value any) []byte {
	var text bytes.Buffer
	to := json.NewEncoder(&text)
	to.SetEscapeHTML(false)
	_ = to.Encode(value) // every value of the benchmark has an encoding
	return bytes.TrimSpace(text.Bytes())
}

func decodeRecord(text []byte) (record input.Record, err error) {
	err = json.Unmarshal(text, &record)
	return record, err
}
