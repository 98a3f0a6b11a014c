package toolset

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"raftboard/client"
	"raftboard/client/modeltext"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
	wirepb "raftboard/transport/pb"
)

// resultBytes is the most that a prompt shows of one prerequisite's result.
const resultBytes = 2 << 10

// ItemPrompt is the prompt of an agent that a worker starts for one item. It holds the whole input, and the start of the
// results that the item needs. The instruction is that of the worker's user, and may be empty.
func ItemPrompt(ctx context.Context, b *client.Board, g lease.Grant, instruction string) string {
	var out lines
	out.add("Do the work item %s of a raftboard queue. It is already claimed for you (attempt %d).\nlease: %s", g.Handle.Key, g.Attempt, g.Handle)
	if instruction != "" {
		out.add("Your user's instruction for each item of this queue:\n%s\n", instruction)
	}
	return slices.Concat(out, lines{quotedGrant(g, max(len(g.Input), pageBytes)) + earlierFault(ctx, b, g.Result.Retried)},
		neededResults(ctx, b, g.Result.Needs),
		lines{modeltext.ShareRules, modeltext.ItemRules,
			"bb_finish is a tool of the MCP server raftboard. If you have no such tool, say so and stop.\n"}).String()
}

func quotedGrant(g lease.Grant, room int) string {
	if details := describeGrant(g, room); len(details) > 0 {
		return modeltext.FenceItem(g.Input, details.String()) + inputWarnings(g, pageBytes)
	}
	return "The item has no input."
}

// inputWarnings words the board's warnings about an item's inputs, in about room bytes. They stand
// outside the quoted item, because they come from the board and not from an agent.
func inputWarnings(g lease.Grant, room int) string {
	text := strings.Join(marktext.InputWarnings(g.Result.InputNotes), "; ")
	switch {
	case text == "":
		return ""
	case len(text) > room:
		return "\nWarning: its inputs have problems, which bb_claim with this key alone lists."
	}
	text = "\nWarning: " + text + "."
	if len(g.Result.InputNotes.Marks) > 0 {
		text += " Do not take an invalidated record for true; bb_read with its ref gives the reason."
	}
	return text
}

// neededResults shows the start of each prerequisite's result. It makes one read for each, all at
// once. So only the starts travel, in one round trip, and a result that the token may not read does
// not hide the others.
func neededResults(ctx context.Context, b *client.Board, needs []*boardpb.Need) (out lines) {
	needs = slices.DeleteFunc(slices.Clone(needs), func(need *boardpb.Need) bool { return need.ResultRef == "" })
	if len(needs) == 0 {
		return nil
	}
	rows := make(lines, min(len(needs), pageRows))
	var reads sync.WaitGroup
	for i := range rows {
		reads.Go(func() { rows[i] = startOfResult(ctx, b, needs[i], min(resultBytes, pageBytes/len(rows))) })
	}
	reads.Wait()
	return lines{modeltext.Shrink(len(rows), 1, func(shown int) string {
		text := "The results of its prerequisites begin as follows; bb_read with a ref gives the whole.\n" + modeltext.Fence(rows[:shown].String())
		if shown < len(needs) {
			text += fmt.Sprintf("\n%d more results are left out. Find what you need in them with bb_search, or list them with bb_claims.", len(needs)-shown)
		}
		return text
	})}
}

func startOfResult(ctx context.Context, b *client.Board, need *boardpb.Need, bytes int) string {
	row := "- " + need.Key + ": " + need.ResultRef
	part, _, err := b.Content(ctx, &wirepb.ContentQuery{Key: need.ResultRef, LimitBytes: uint32(bytes)}, client.ReadOptions{})
	if err != nil { // the agent may not need this result, so a failed read must not fail the attempt
		return row + " could not be read (" + Explain("bb_read", err).Outcome + ")"
	}
	row += " by " + part.Author
	for _, mark := range part.Marks {
		row += modeltext.Mark(mark)
	}
	row += "\n" + indent(part.Content)
	if part.Truncated {
		row += fmt.Sprintf("… (%d bytes in all)", part.Bytes)
	}
	return row
}
