package httpapi

import (
	"maps"
	"slices"

	"raftboard/client/jsonform"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// Counts are the amounts that a job reports about its attempt, such as tokens or dollars. The
// budgets of queues are checked against them.

var countName = lazyregexp.New(`^[\w.-]{1,32}$`) // constant: the names of counts that a board accepts

const countsExample = `write it as "counts": {"usd": 0.02}`

// countsByName is the type of every member "counts". The decoder recognizes it, and adds
// countsExample to the refusal of a malformed one.
type countsByName map[string]float64

// risingNames is embedded in each input whose counts are totals so far, rather than amounts to add.
type risingNames struct {
	Rising []string `json:"rising" doc:"The names in counts whose totals are sums of your additions. The board never lowers those, so requests may overtake each other."`
}

// parseCounts refuses counts that are not valid. The board would not say so: it silently leaves
// them out of the commit that stores a job's steps.
func parseCounts(given countsByName, rising []string) (counts []*boardpb.Count, _ error) {
	if len(given) > boardpb.MaxCountNames {
		return nil, badRequest("counts", "use fewer names", "an item has at most %d counts", boardpb.MaxCountNames)
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		count := &boardpb.Count{Name: name, Value: given[name], Rising: slices.Contains(rising, name)}
		if !countName.MatchString(name) {
			return nil, badRequest("counts", countsExample, "the count %.40q needs a name of 1 to 32 of A-Z a-z 0-9 . _ -", name)
		}
		if count.Value < 0 || count.Value > 1e15 {
			return nil, badRequest("counts", countsExample, "the count %s needs a number from 0 to 1e15", name)
		}
		counts = append(counts, count)
	}
	return counts, nil
}

func addCounts(q *request, in *struct {
	onClaim
	Counts countsByName `json:"counts" required:"true" doc:"The amounts to add, by name. Send an Idempotency-Key, so that a repeat adds nothing. The lease may have ended."`
}) (jsonform.Object, error) {
	h, err := q.parseLease(&in.Handle)
	if err != nil {
		return nil, err
	}
	amounts, err := parseCounts(in.Counts, nil)
	if err != nil {
		return nil, err
	}
	op := &boardpb.AddCounts{Key: h.Key, Generation: h.Generation, Counts: amounts}
	return written(q.board.Do(q.ctx, &boardpb.Command{Op: &boardpb.Command_AddCounts{AddCounts: op}}))
}
