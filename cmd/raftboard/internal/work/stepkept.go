package work

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/nextstep"
	"raftboard/internal/gateway/lease"
	"raftboard/internal/worker/kept"
	"raftboard/internal/worker/workerlimit"
	wirepb "raftboard/transport/pb"
)

const keptStepPrefix = "__kept__/"

// keptStep is the place on this machine for the output of a step that the board refuses. Once a higher limit lets that output in,
// a later attempt stores it without running the step's command.
//
// The board gets a note with the output's hash, as a small step of its own. Whatever would have deleted the real step deletes the
// note, such as a new input or retry --forget-steps. So the output is up to date for as long as the note exists.
type keptStep struct {
	loop    *client.Loop
	held    lease.Handle
	name    string
	command string // a hash of the step's command line
	place   kept.Place
}

func keptStepOf(loop *client.Loop, held lease.Handle, name string, argv []string) keptStep {
	command := strings.Join(argv, "\x00")
	if in := cli.Getenv("RAFTBOARD_IN"); filepath.IsAbs(in) && in != job.NoDir { // each attempt has other directories
		command = strings.ReplaceAll(command, filepath.Dir(in), "")
	}
	return keptStep{loop, held, name, kept.Hash(command), kept.PlaceOf("step", loop.Board().Name(), held.Incarnation, held.Key, name)}
}

func (k keptStep) noteName() string { return keptStepPrefix + kept.Hash(k.name) }

func noteOf(value []byte) []byte { return fmt.Appendf(nil, "%q", kept.Hash(string(value))) }

// setNote stores the note, or deletes it if it is nil.
func (k keptStep) setNote(ctx context.Context, note []byte) error {
	op := &boardpb.StoreSteps{Key: k.held.Key, Generation: k.held.Generation, Steps: []*boardpb.StepValue{{Name: k.noteName(), Value: note}}}
	_, err := k.loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}})
	return err
}

// limit returns the size of the largest value that the step can store, and the name of that setting.
func (k keptStep) limit(ctx context.Context) (size int, setting string, _ error) {
	board, _, err := k.loop.Board().Describe(ctx, client.ReadOptions{})
	size, setting = workerlimit.ResultBytes(k.held.Key, board.GetHead().GetSettings())
	return size, setting, err
}

// keep saves what the command has printed, and returns the reason for parking the item. value is the JSON that was made of it, if any.
// reusable says that a later attempt can store it.
func (k keptStep) keep(ctx context.Context, printed, value []byte, cause error) (reusable bool, reason error) {
	out := kept.Output{Key: k.held.Key, Command: k.command, Draft: printed}
	if errors.Is(cause, client.ErrTooLarge) && len(value) <= state.MaxValueBytes {
		out.Result = value
	}
	if err := k.place.KeepIfRoom("", out); err != nil {
		return false, fmt.Errorf("%w; the output could not be kept on this machine either: %v", cause, err)
	}
	if out.Result != nil {
		limit, setting, err := k.limit(ctx)
		reusable = err == nil && k.setNote(ctx, noteOf(value)) == nil
		if reusable {
			cause = fmt.Errorf("the output of the step %q is too large: it has %d bytes, and the limit is %d (%s)", k.name, len(value), limit,
				nextstep.AfterLargeResult(k.loop.Board().Name(), k.held.Key, setting))
		}
	}
	return reusable, &kept.Error{Cause: cause, Where: fmt.Sprintf("the output is kept on %s in %s", client.ThisProcess().Host, k.place.Shown())}
}

// find returns the kept value if it is up to date, and the board takes it now. Otherwise the command must run, as it may have been
// corrected. exists tells whether anything is kept at all.
func (k keptStep) find(ctx context.Context) (value []byte, exists bool, _ error) {
	out, exists := k.place.Read()
	if !exists || out.Result == nil || out.Command != k.command {
		return nil, exists, nil
	}
	limit, _, err := k.limit(ctx)
	if err != nil || len(out.Result) > limit {
		return nil, true, err
	}
	notes, _, err := k.loop.Board().Steps(ctx, &wirepb.StepsQuery{Key: k.held.Key, Names: []string{k.noteName()}}, client.ReadOptions{})
	if err != nil || len(notes.Steps) == 0 || !bytes.Equal(notes.Steps[0].Step.Value, noteOf(out.Result)) {
		return nil, true, err
	}
	return out.Result, true, nil
}

// drop removes the output and its note. What it cannot remove goes later: the output with a sweep, and the note with the item's steps.
func (k keptStep) drop(ctx context.Context) {
	_ = k.place.Remove()
	_ = k.setNote(ctx, nil)
}
