package toolset

import (
	"context"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
)

// warnOfGroupBudgets names a few groups of some items that have spent a budget under a rule with limits for each group.
func (a *Agent) warnOfGroupBudgets(ctx context.Context, pattern string, items []*boardpb.Item) (out lines) {
	at := slices.Index(strings.Split(pattern, "/"), "*")
	asked := map[string]bool{}
	for _, item := range items {
		if at < 0 || len(out) == namedItems {
			break
		}
		if item.Signal || !keynames.Match(pattern, item.Key) {
			continue
		}
		name := strings.Split(item.Key, "/")[at]
		if asked[name] {
			continue
		}
		asked[name] = true
		if row, _, err := a.board().Group(ctx, pattern, name, client.ReadOptions{}); err == nil { // a failed read costs only the warning
			out = append(out, warnOfBudget(row.Rule)...)
		}
	}
	return out
}
