package data

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) followCommand() *cobra.Command {
	var opts client.RunOptions
	c := cli.Leaf(cli.Verb{Use: "follow KEY", Short: "Print what an item's job emits as it comes, until the item ends",
		Long: `The pieces go to standard output: strings as text, and other values as lines of JSON. Standard error
has the item's states, its progress and its ending, and says when a step begins again. With -o json,
each event is a line with its cursor.

The exit code is 0 if the item is done, and 4 if it is parked or cancelled. It is 1 if the item is
done, but a pipe or a file has got a text that is incomplete, or that a later try has replaced.`,
		Example: `raftboard post claims/story 1
raftboard work claims/story --until-empty -- echo done
raftboard follow claims/story`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			return a.followRun(ctx, b, args[0], opts)
		}})
	c.Flags().BoolVar(&opts.Children, "children", false, "also follow its descendants, including those that are posted later")
	c.Flags().StringVar(&opts.After, "after", "", "go on behind the event with this `CURSOR` (default: begin with what the board has)")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) followRun(ctx context.Context, b *client.Board, key string, opts client.RunOptions) error {
	p := &runPrinter{console: a.console, hasHeadings: opts.Children, hasResumed: opts.After != "", outputs: map[outputSource]printedOutput{}}
	defer p.endLine()
	var last *wirepb.FollowEvent
	for e, err := range b.Follow(ctx, key, opts) {
		switch {
		case err != nil && last != nil && ctx.Err() != nil:
			return &exitcode.Error{Status: exitcode.Interrupted, Msg: "interrupted while following " + key, Hint: "to go on from here, add --after " + last.Cursor}
		case errors.Is(err, client.ErrNotFound) && last != nil:
			return cli.Hinted(cli.Refused(err), "it was removed while you followed it, as by purge, erase or keep_done")
		case err != nil:
			return cli.Refused(err)
		}
		if err := p.print(e); err != nil {
			return err
		}
		last = e
	}
	if last.State != boardpb.ItemStatus_ITEM_STATUS_DONE {
		return &exitcode.Error{Status: exitcode.State, Msg: key + " is " + last.State.Word(), Hint: a.console.Hint("{why $key}", key)}
	}
	return p.checkText(key)
}

// runPrinter prints the events of a run.
type runPrinter struct {
	console     *cli.Console
	hasHeadings bool // the pieces of several items need a line that says whose they are
	hasResumed  bool // an earlier call may have printed pieces of any step

	outputs    map[outputSource]printedOutput // since the last reset of each
	hasStrayed bool                           // printed text no longer counts

	source  outputSource // of the last piece
	midLine bool         // the output does not end with a line break
}

type printedOutput struct{ hasText, hasGap bool }

type outputSource struct{ key, step string }

func (s outputSource) String() string {
	if s.step == "" {
		return s.key
	}
	return s.key + ", step " + render.Safe(s.step)
}

func (p *runPrinter) print(e *wirepb.FollowEvent) error {
	if out := p.console.Out; out.Machine() {
		return out.Stream(render.From(jsonform.RunEvent(e)), e.Key, nil, nil)
	}
	switch from := (outputSource{e.Key, e.Step}); e.Kind {
	case wirepb.FollowEvent_KIND_PIECE:
		p.outputs[from] = printedOutput{hasText: true, hasGap: p.outputs[from].hasGap}
		return p.printPiece(from, e.Value)
	case wirepb.FollowEvent_KIND_RESET:
		hadText := p.outputs[from].hasText || p.hasResumed
		if delete(p.outputs, from); !hadText { // a reader also gets resets of pieces that were gone before it came to them
			return nil
		}
		p.hasStrayed = true
		p.endLine() // what was printed cannot be taken back, so the new text gets a line of its own
		p.console.WarnOfLoss("-- %s begins again, so its earlier output no longer counts", from)
	case wirepb.FollowEvent_KIND_GAP:
		p.outputs[from] = printedOutput{hasText: p.outputs[from].hasText, hasGap: true}
		p.endLine()
		p.console.WarnOfLoss("-- %s: output is missing here, because %s", from, e.Reason)
	case wirepb.FollowEvent_KIND_PROGRESS:
		p.note(e.Key + ": " + render.Safe(e.Progress))
	default:
		if e.Kind == wirepb.FollowEvent_KIND_END && e.Key == p.source.key {
			p.endLine()
		}
		p.note(e.Key + " is " + e.State.Word() + endingOf(e))
	}
	return nil
}

// checkText fails if the text is not the output of the done item. A person has seen the warnings in their places, but a program
// that reads the text has not.
func (p *runPrinter) checkText(key string) error {
	if p.console.StdoutTerminal {
		return nil
	}
	for _, o := range p.outputs {
		if o.hasGap {
			return &exitcode.Error{Status: exitcode.Other, Msg: key + " is done, but the text above has a gap",
				Hint: p.console.Hint("rely on its result: {results $key}", key)}
		}
	}
	if p.hasStrayed {
		return &exitcode.Error{Status: exitcode.Other, Msg: key + " is done, but the text above includes output that no longer counts",
			Hint: "follow it again from the start for the text that counts, or use -o json, which marks each reset"}
	}
	return nil
}

func endingOf(e *wirepb.FollowEvent) string {
	const shownRunes = 200
	text := []rune(render.Safe(e.Reason))
	if len(e.Result) > 0 {
		text = []rune(cli.OneLine(e.Result))
	}
	switch {
	case len(text) == 0:
		return ""
	case len(text) > shownRunes:
		return ": " + string(text[:shownRunes]) + "…"
	}
	return ": " + string(text)
}

func (p *runPrinter) printPiece(from outputSource, value []byte) error {
	text, before := render.Raw(value).Text(), ""
	isText := strings.HasPrefix(strings.TrimSpace(string(value)), `"`)
	if !isText {
		text = cli.OneLine(value) + "\n"
	}
	isNewSource := from != p.source
	separatesSources := p.hasHeadings || p.console.StdoutTerminal // a pipe gets the bare text
	needsOwnLine := !isText || isNewSource && separatesSources
	if p.midLine && needsOwnLine {
		before = "\n"
	}
	if isNewSource && p.hasHeadings {
		before += fmt.Sprintf("==> %s <==\n", from)
	}
	p.source = from
	return p.write(before + text)
}

func (p *runPrinter) write(text string) error {
	if text == "" {
		return nil
	}
	p.midLine = !strings.HasSuffix(text, "\n")
	_, err := render.Document(p.console.Stdout, p.console.StdoutTerminal).Write([]byte(text))
	return err
}

func (p *runPrinter) endLine() {
	if p.midLine {
		_ = p.write("\n") // the next piece meets the same error
	}
}

// note sets a remark off from the job's own text. In a pipe, the job may still go on with its line.
func (p *runPrinter) note(text string) {
	if p.console.StdoutTerminal {
		p.endLine()
	}
	p.console.Warn("-- %s", text)
}
