package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/jsonform"
)

// backlogCheck finds what the board would refuse in the middle of a backlog.
type backlogCheck struct {
	a        *app
	board    *client.Board
	schema   *state.Schema
	settings *boardpb.BoardSettings
	used     uint64 // bytes
	author   string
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
	author, err := a.remote.Me(ctx)
	return &backlogCheck{a: a, board: b, schema: schema, settings: settings, used: answer.GetHead().GetLiveBytes(), author: author}, err
}

func (c *backlogCheck) items(items []*boardpb.Item) error {
	for i, item := range items {
		if err := c.item(item); err != nil {
			return &client.ItemError{Index: i, Err: err}
		}
	}
	return nil
}

func (c *backlogCheck) item(item *boardpb.Item) error {
	space := c.schema.Find(item.Key)
	if space == nil {
		return cli.Refusal(boardpb.Code_CODE_UNDECLARED_NAMESPACE, item.Key+" is in no namespace of the board",
			"raftboard schema shows the namespaces; if a cell contains a slash, use {@hash}, {@row} or {COLUMN:hash} in --key")
	}
	if space.Mode != boardpb.Mode_MODE_LEASED {
		return notLeased(space.Namespace)
	}
	if limit := cmp.Or(space.MaxValueBytes, c.settings.MaxValueBytes); uint64(len(item.Value)) > limit {
		return cli.Refusal(boardpb.Code_CODE_TOO_LARGE, fmt.Sprintf("the value of %s has %d bytes, and the limit is %d", item.Key, len(item.Value), limit),
			"post a reference to the data instead, or raise max_value_bytes with raftboard board settings")
	}
	return nil
}

// room refuses a backlog that cannot fit, and warns of one that leaves little room for results.
func (c *backlogCheck) room(ctx context.Context, items []*boardpb.Item) error {
	limit, need, growth := c.settings.MaxBoardBytes, uint64(0), uint64(0)
	for _, item := range items {
		need += c.bytesOf(item)
		growth += c.growthOf(item)
	}
	comfortable := limit / 5 * 4
	if c.used+need+growth <= comfortable {
		return nil
	}
	// Items that exist need no room, and a full board drops old versions. Only the current versions
	// are sure to stay, so a refusal must rest on those.
	byKey := make(map[string]*boardpb.Item, len(items))
	for _, item := range items {
		byKey[item.Key] = item
	}
	stays := uint64(0)
	for after := ""; ; {
		page, _, err := c.board.List(ctx, "**", cli.ListPage, after, c.a.remote.Reading())
		if errors.Is(err, client.ErrForbidden) {
			break // with a token for some keys only, the backlog is compared with an empty board
		}
		if err != nil {
			return err
		}
		for _, listed := range page.GetItems() {
			stays += state.EntryBytes(&boardpb.Entry{Key: listed.Key, Author: listed.Author}) + listed.Bytes
			if space := c.schema.Find(listed.Key); space != nil && space.Mode == boardpb.Mode_MODE_LEASED {
				stays += state.LeaseBytes
			}
			if item := byKey[listed.Key]; item != nil {
				need -= c.bytesOf(item)
			}
		}
		if after = page.GetNext(); after == "" {
			break
		}
	}
	advice := "raftboard purge -b " + c.board.Name() + " PATTERN --state done removes finished items; with keep_done and running workers, --wait 10m posts as room appears"
	if wanted := c.used + need + growth; wanted < state.MaxBoardBytes && limit < state.MaxBoardBytes {
		advice = fmt.Sprintf("raftboard board settings -b %s max_board_bytes=%d raises the limit; %s", c.board.Name(), min(2*wanted, state.MaxBoardBytes), advice)
	}
	sizes := fmt.Sprintf("the new items take %s, and the board holds %s of at most %s", render.Bytes(need), render.Bytes(c.used), render.Bytes(limit))
	switch {
	case need == 0:
	case stays+need > limit:
		return cli.Refusal(boardpb.Code_CODE_LIMIT_BOARD_BYTES, "the backlog does not fit, so nothing was posted: "+sizes, advice)
	case c.used+need+growth > comfortable:
		if growth > 0 {
			sizes += fmt.Sprintf("; finishing the items adds about %s plus their results", render.Bytes(growth))
		}
		c.a.console.Warn("warning: the board may fill up, and a full board drops the inputs of done items: %s\nhint: %s", sizes, advice)
	}
	return nil
}

// bytesOf is what an item counts for against the board's limit.
func (c *backlogCheck) bytesOf(item *boardpb.Item) uint64 {
	return state.EntryBytes(&boardpb.Entry{Key: item.Key, Value: item.Value, Author: c.author}) + state.LeaseBytes + state.NeedsBytes(item.Needs)
}

// growthOf estimates what an item adds once it is done, besides its result: one more version and
// the earlier states of its lease. A namespace that removes done items does not grow.
func (c *backlogCheck) growthOf(item *boardpb.Item) uint64 {
	if space := c.schema.Find(item.Key); space.KeepDone > 0 || space.KeepDoneMs > 0 {
		return 0
	}
	return 400 + uint64(len(item.Key))
}
