package httpapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
)

// A dry run with list names its items, each with an etag. A request with those in if_match changes exactly them.

const (
	listingShape = "items?:[ListedItem] unlisted?:int"
	// maxListingBytes leaves room in the body that sends a list back.
	maxListingBytes = 7 << 19
)

// A listing collects the items of a dry run, as far as one request can name them again.
type listing struct {
	items    []client.Listed
	places   map[string]int // in items, by key
	bytes    int
	unlisted uint64

	// A long list of keys takes several commands, and each takes the items of the others for dependents and the like.
	// These count such repeats by their effect.
	repeats map[boardpb.ListedItem_Effect]uint64
}

func newListing() *listing {
	return &listing{places: map[string]int{}, repeats: map[boardpb.ListedItem_Effect]uint64{}}
}

func (l *listing) add(item client.Listed) {
	if at, isRepeat := l.places[item.Key]; isRepeat {
		if item.Effect == boardpb.ListedItem_EFFECT_CHANGED {
			item, l.items[at] = l.items[at], item
		}
		l.repeats[item.Effect]++
		return
	}
	l.bytes += len(item.Key) + len(`"":"01234567",`)
	if len(l.items) == maxElements || l.bytes > maxListingBytes {
		l.unlisted++
		return
	}
	l.places[item.Key] = len(l.items)
	l.items = append(l.items, item)
}

// withoutRepeats makes the counts of the dry run agree with its list.
func (l *listing) withoutRepeats(total client.Steered) client.Steered {
	total.Dependents -= l.repeats[boardpb.ListedItem_EFFECT_DEPENDENT] + l.repeats[boardpb.ListedItem_EFFECT_SOURCE]
	total.Outdated -= l.repeats[boardpb.ListedItem_EFFECT_OUTDATED]
	total.Withdrawn -= l.repeats[boardpb.ListedItem_EFFECT_WITHDRAWN]
	total.Children -= min(total.Children, l.repeats[boardpb.ListedItem_EFFECT_CHILD]) // only a cancel counts them
	return total
}

func (l *listing) addTo(answer *jsonform.Object) {
	answer.Add("items", jsonform.Each(l.items, func(item client.Listed) jsonform.Object {
		return jsonform.Obj("key", item.Key, "etag", item.ETag.String(), "effect", jsonform.EnumWord(item.Effect.String(), "EFFECT_"))
	}))
	answer.AddSet("unlisted", l.unlisted)
}

// etags checks list and if_match, and returns the latter. It is nil if the request has none.
func (in itemSelection) etags() (map[string]client.ETag, error) {
	hasFilter := in.itemFilter != itemFilter{DryRun: in.DryRun, List: in.List}
	switch {
	case in.List && !in.DryRun:
		return nil, badRequest("list", `add "dry_run":true`, "only a dry run lists its items")
	case in.IfMatch == nil:
		return nil, nil
	case len(in.IfMatch) == 0:
		return nil, badRequest("if_match", "name at least one item", "if_match is empty")
	case hasFilter || in.Key != "" || in.Generation != nil:
		return nil, badRequest("if_match", "leave out key, pattern, the filters, expect and if_generation", "if_match selects the items by itself")
	}
	etags := make(map[string]client.ETag, len(in.IfMatch))
	for key, text := range in.IfMatch {
		var err error
		if etags[key], err = client.ParseETag(text); err != nil {
			return nil, badRequest("if_match", `copy it from the answer to "dry_run":true with "list":true`, "%v", err)
		}
	}
	return etags, nil
}

// unshownEffect returns a refusal if a retry would reach an item that the caller has named neither in if_match nor in may_affect.
// The board cannot leave such an item alone, because it is outdated as soon as its input is sent back.
func unshownEffect(ctx context.Context, items client.Selection, mayAffect []string, apply steering) (*boardpb.Result, error) {
	known := slices.Sorted(slices.Values(mayAffect))
	var unshown []string
	items.DryRun = true
	items.List = func(item client.Listed) {
		_, isSelected := items.IfMatch[item.Key]
		if _, isKnown := slices.BinarySearch(known, item.Key); !isSelected && !isKnown {
			unshown = append(unshown, item.Key)
		}
	}
	_, err := apply(ctx, items)
	if errors.Is(err, client.ErrWrongState) || errors.Is(err, client.ErrNotFound) { // the first try may have changed the key
		return proto.CloneOf(resultOf(err)), nil
	}
	if err != nil || len(unshown) == 0 {
		return nil, err
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Field: "may_affect", Key: unshown[0], Got: uint64(len(unshown)),
		Message: fmt.Sprintf("the retry would also affect %s (%d such in all)", unshown[0], len(unshown)),
		Hint:    "list the items again, and name the others in may_affect"}, nil
}

// listHeld answers the dry run of a release. A held item cannot be edited, so its generation serves as its etag.
func listHeld(items []*boardpb.Lease, answer *jsonform.Object) {
	all := newListing()
	for _, l := range items {
		all.add(client.Listed{Key: l.Key, ETag: client.ETag(l.Generation), Effect: boardpb.ListedItem_EFFECT_CHANGED})
	}
	all.addTo(answer)
}

// releaseListed releases the items of if_match. Each command has an idempotency key of its own, so a repeat gets the same counts.
func releaseListed(q *request, etags map[string]client.ETag, command requeueCommand) (jsonform.Object, error) {
	var items []*boardpb.Lease
	keyOf, idempotencyKey := map[string]string{}, q.idempotencyKey
	for _, key := range slices.Sorted(maps.Keys(etags)) {
		items = append(items, &boardpb.Lease{Key: key, Generation: uint64(etags[key])})
		keyOf[key], idempotencyKey = idempotencyKey, keynames.NextSubkey(idempotencyKey)
	}
	stale, err := sendForEach(q, items, command, keyOf)
	total := client.Steered{Changed: uint64(len(items)) - stale, Stale: stale}
	if err != nil || stale == 0 {
		return jsonform.Obj("outcome", "ok", "count", total.Changed, "changed", total.Changed), err
	}
	return nil, withSteeredCounts(refuse(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Field: "left_alone",
		Message: fmt.Sprintf("%d of the selected items were released, and %d were left alone", total.Changed, stale),
		Hint:    "their attempts have ended since they were listed, so list them again"}), total, q.replay.Happened())
}
