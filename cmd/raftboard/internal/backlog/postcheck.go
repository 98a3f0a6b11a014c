package backlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// backlogCheck checks the rows of --from before any is sent, so that the board does not refuse one halfway
// through.
type backlogCheck struct {
	a        *app
	board    *client.Board
	schema   *state.Schema
	settings *boardpb.BoardSettings
	left     *wirepb.Room // the room that is left in the cluster's budgets
}

func (a *app) newBacklogCheck(ctx context.Context, b *client.Board) (*backlogCheck, error) {
	answer, err := a.remote.Describe(ctx)
	if err != nil {
		return nil, err
	}
	settings := jsonform.EffectiveSettings(answer.GetHead().GetSettings())
	schema, bad := state.CompileSchema(settings.GetNamespaces())
	if bad != nil {
		return nil, &exitcode.Refused{Result: bad}
	}
	return &backlogCheck{a: a, board: b, schema: schema, settings: settings, left: answer.GetRoom()}, nil
}

// items checks every item. It also fills in the list's summary, from which the later notes are made.
func (c *backlogCheck) items(list *postList) error {
	list.patterns = map[string]bool{}
	list.growth = make([]uint16, list.Len())
	for i, item := range list.all() {
		if err := cmp.Or(c.expectNamespace(list.ctx, item.Key, boardpb.Mode_MODE_LEASED), c.item(item)); err != nil {
			return &client.ItemError{Index: i, Err: err}
		}
		list.keys.add(item.Key)
		list.steered = list.steered || isSteered(item)
		for _, entry := range item.After {
			if isPattern(entry) {
				list.patterns[entry] = true
			}
		}
		// Estimate the bytes that finishing the item adds: one more version, and the earlier states of its lease.
		// A namespace that removes done items does not grow.
		if space := c.schema.Find(item.Key); space.KeepDone == 0 && space.KeepDoneMs == 0 {
			list.growth[i] = uint16(400 + len(item.Key))
		}
	}
	return list.err
}

// isLeased tells whether a key, or some key of a pattern, can be an item.
func (c *backlogCheck) isLeased(key string) bool {
	leased := func(space *state.Space) bool { return space != nil && space.Mode == boardpb.Mode_MODE_LEASED }
	if !isPattern(key) {
		return leased(c.schema.Find(key))
	}
	pattern, why := state.ParsePattern(key)
	return why == "" && slices.ContainsFunc(c.schema.Meets(pattern), leased)
}

func (c *backlogCheck) item(item *boardpb.Item) error {
	space := c.schema.Find(item.Key)
	if space == nil {
		return cli.Refusal(boardpb.Code_CODE_UNDECLARED_NAMESPACE, item.Key+" is in no namespace of the board",
			c.namespaceHint(item.Key))
	}
	if space.Mode != boardpb.Mode_MODE_LEASED {
		return c.a.notLeased(space.Namespace)
	}
	return c.size(space, item.Key, item.Value)
}

func (c *backlogCheck) size(space *state.Space, key string, value []byte) error {
	if limit := cmp.Or(space.MaxValueBytes, c.settings.MaxValueBytes); uint64(len(value)) > limit {
		return cli.Refusal(boardpb.Code_CODE_TOO_LARGE, fmt.Sprintf("the value of %s has %d bytes, and the limit is %d", key, len(value), limit),
			c.a.console.Hint("store a reference to the data instead, or raise max_value_bytes with {board-settings}"))
	}
	return nil
}

// namespaceHint proposes a namespace that overlaps none of those which boards usually have.
func (c *backlogCheck) namespaceHint(key string) string {
	const hash = "if a cell contains a slash, use {@hash}, {@row} or {COLUMN:hash} in --key"
	first, rest, found := strings.Cut(key, "/")
	if !found {
		return c.a.console.Hint("{schema} shows the namespaces; start --key with a leased one, as in 'claims/{@row}'")
	}
	pattern := first + "/*"
	if strings.Contains(rest, "/") {
		pattern += "/**"
	}
	return c.a.console.Hint("{schema} shows the namespaces; $hash; to add a namespace, an operator runs {board-settings -b $board $pattern:mode=leased}", hash, c.board.Name(), pattern)
}

// explain says what would surprise somebody who goes on to work on the items and to read their results.
func (c *backlogCheck) explain(list *postList, areChildren bool) {
	if list.Len() == 0 {
		return
	}
	pattern := list.keys.String()
	if strings.Count(pattern, "/") > 1 || strings.HasSuffix(pattern, "**") {
		c.a.console.Warn("note: the keys are nested, and * matches one level only; give work and results the pattern %s", hint.Quote(pattern))
	}
	if areChildren { // the board keeps done children until their parent has read the results, so the next note does not apply
		return
	}
	if space := c.schema.Find(list.keys.first); max(space.KeepDoneMs, space.GetKeepMs()) > 0 || space.KeepDone > 0 && list.Len() > int(space.KeepDone) {
		c.a.console.Warn("note: the namespace %s deletes older done items, whether or not their results were read; %s", space.Pattern, c.followAdvice(list))
	}
}

func (c *backlogCheck) followAdvice(list *postList) string {
	return c.a.console.Hint("to get each result as it finishes, run {results -b $board $pattern --follow -o jsonl}", c.board.Name(), list.keys.String())
}

// room refuses a backlog that cannot fit, and warns of one that leaves little room for results.
func (c *backlogCheck) room(fit client.Fit, list *postList, unsent []int) error {
	if fit.Items == 0 {
		return nil
	}
	growth := uint64(0)
	for _, i := range unsent {
		growth += uint64(list.growth[i])
	}
	wanted := fit.BoardBytes + fit.Bytes + growth
	// tight tells whether the items fit, but take more than four fifths of what is left.
	tight := func(bytes uint64, left *uint64) bool {
		fits := !fit.OverBoard && !fit.OverBudget
		return fits && left != nil && bytes > *left/5*4
	}
	// Find the limit that the items exceed or come close to: the disk budget, the memory budget, or the board's own limit.
	var field, sizes, advice string
	switch {
	case fit.OverDisk, tight(fit.Bytes+growth, fit.DiskLeft):
		field = boardpb.FieldDiskBudget
		sizes = fmt.Sprintf("the new items take %s of the cluster's disk budget, and %s are left", render.Bytes(fit.Bytes), render.Bytes(*fit.DiskLeft))
		advice = c.a.console.Hint("{status} shows the budget and the boards that use it; {disk-budget} raises it if the nodes have the space; ")
	case fit.OverBudget, tight(fit.Memory, fit.MemoryLeft):
		field = boardpb.FieldMemoryBudget
		growth = 0 // the memory that is charged for an unfinished item already covers finishing it
		sizes = fmt.Sprintf("the new items take %s of the cluster's memory budget, and %s are left",
			render.Bytes(asInStatus(fit.Memory)), render.Bytes(asInStatus(*fit.MemoryLeft)))
		advice = c.a.console.Hint("{status} shows the budget and the boards that use it; {memory-budget} raises it if the nodes have the memory; ")
	case fit.OverBoard, wanted > fit.BoardLimit/5*4:
		sizes = fmt.Sprintf("the new items take %s, and the board holds %s of at most %s", render.Bytes(fit.Bytes), render.Bytes(fit.BoardBytes), render.Bytes(fit.BoardLimit))
		if most := uint64(boardpb.WholeBudget); wanted < most && fit.BoardLimit < most {
			advice = c.a.console.Hint("{board-settings -b $board max_board_bytes=$bytes} raises the limit; ", c.board.Name(), min(2*wanted, most))
		}
	default:
		return nil
	}
	if fit.LargestBoard != "" {
		sizes += "; the largest board is " + fit.LargestBoard
		advice += c.a.console.Hint("{stats-room $board} shows what takes its room, and how to remove that; ", fit.LargestBoard)
	} else if fit.OverBudget {
		advice += c.a.console.Hint("{stats-room $board} shows what this board takes; ", c.board.Name())
	} else {
		advice += c.a.console.Hint("{purge-done PATTERN $board} removes finished items with their results; ", c.board.Name())
	}
	advice += c.a.console.Hint("with {board-settings -b $board keep_done=1000} and running workers, --wait 10m posts as room appears, ", c.board.Name())
	advice += "but keep_done deletes results whether or not they were read; " + c.followAdvice(list)
	if fit.OverBoard || fit.OverBudget {
		refusal := &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, Message: "the backlog does not fit, so nothing was posted: " + sizes, Hint: advice}
		refusal.Field, refusal.LargestBoard = field, fit.LargestBoard
		return &exitcode.Refused{Result: refusal}
	}
	if growth > 0 {
		sizes += fmt.Sprintf("; finishing the items adds about %s plus their results", render.Bytes(growth))
	}
	c.a.console.Warn("warning: the board may fill up, and a full board refuses new work: %s\nhint: %s", sizes, advice)
	return nil
}

// asInStatus converts live bytes, in which a node reports its free memory, to the figure that the budget and "raftboard status" use.
// That figure is a quarter higher.
func asInStatus(liveBytes uint64) uint64 { return liveBytes + liveBytes/4 }

// inMemory is how many of an entry's bytes count against the memory budget. A large value stays on disk, so only a reference to it counts.
func (c *backlogCheck) inMemory(bytes uint64, value []byte) uint64 {
	if large := c.left.GetLargeValueBytes(); large > 0 && uint64(len(value)) > large {
		return bytes - uint64(len(value)) + c.left.ReferenceBytes
	}
	return bytes
}

// roomForEntries refuses rows that cannot fit. It compares them with the board's whole limit and not with what
// is left of it, because a full board drops old versions to make room.
func (c *backlogCheck) roomForEntries(ctx context.Context, bytes, inMemory uint64) error {
	refuse := func(need, left uint64, field, advice string) error {
		r := &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, Field: field, Hint: c.a.console.Hint(advice),
			Message: fmt.Sprintf("the new rows take %s, and there is room for at most %s, so nothing was appended", render.Bytes(need), render.Bytes(left))}
		if field != "" {
			c.nameLargestBoard(ctx, r)
		}
		return &exitcode.Refused{Result: r}
	}
	hasDiskBudget := c.left.DiskBytes != nil
	memoryLeft := c.left.GetBudgetBytes()
	if hasDiskBudget { // BudgetBytes is then only an estimate
		memoryLeft = c.left.MemoryBytes
	}
	switch {
	case bytes > c.settings.MaxBoardBytes:
		return refuse(bytes, c.settings.MaxBoardBytes, "", "raise max_board_bytes with {board-settings}")
	case hasDiskBudget && bytes > c.left.GetDiskBytes():
		return refuse(bytes, c.left.GetDiskBytes(), boardpb.FieldDiskBudget,
			"{status} shows the boards that use the disk budget, and {disk-budget} raises it if the nodes have the space")
	case inMemory > memoryLeft:
		return refuse(asInStatus(inMemory), asInStatus(memoryLeft), boardpb.FieldMemoryBudget,
			"{status} shows the boards that use the memory budget, and {memory-budget} raises it if the nodes have the memory")
	}
	return nil
}

// nameLargestBoard adds to a budget's refusal which board takes the most room. It adds nothing if the status cannot be read.
func (c *backlogCheck) nameLargestBoard(ctx context.Context, r *boardpb.Result) {
	const fromOneNode = true
	status, _ := c.a.remote.AskStatus(ctx, fromOneNode)
	size := (*wirepb.BoardRow).GetMemoryBytes
	if r.Field == boardpb.FieldDiskBudget {
		size = (*wirepb.BoardRow).GetLiveBytes
	}
	if largest := wirepb.LargestBoard(status.GetBoards(), size); largest.GetLiveBytes() > 0 {
		r.LargestBoard = largest.Name
		r.Message += "; the largest board is " + r.LargestBoard
		r.Hint += c.a.console.Hint("; {stats-room $board} shows what takes the room", r.LargestBoard)
	}
}

// differentHint says how to post a row whose key is taken by another value.
func (c *backlogCheck) differentHint(key string) string {
	return c.a.console.Hint("replace the old input with {edit $key --value VALUE}; or give those rows other keys; "+
		"or once an old item is done, delete it and its result with {purge-done $key $board}, and run the command again", key, c.board.Name())
}
