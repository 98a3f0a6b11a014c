package trigger

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/filelist"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// bytesPerUnit is how much of a value can be copied and hashed for one unit of a log entry's work budget.
const bytesPerUnit = 32

const chainLink = " -> "

// poster posts the items of one commit.
type poster struct {
	x *state.Txn
	// mayRefuse says that the write which set off the present firing can still be refused, so the item has the same room as that write.
	mayRefuse bool
	// mayDiscard says that the Txn holds nothing but these posts, so the caller can discard it. It is never true beside mayRefuse.
	mayDiscard bool
	// numbered counts the keys that nextKey has tried under each prefix, including those that were taken.
	numbered map[string]int
	// posted counts items, and passed the records that catchUp has looked at. While both are 0 the commit goes on whatever its budget,
	// so that each commit makes progress.
	posted, passed int
	// full says that an item did not fit. It then stays true and nothing more is posted, so a smaller item cannot overtake that one.
	full bool
}

// post posts the item of one trigger for a firing, which describes the event that set the trigger off. It returns false if the board
// has no room for the item.
func (p *poster) post(f *boardpb.Firing, t *boardpb.Trigger) bool {
	x := p.x
	space := board.SpaceOfItems(x.Schema(), t)
	// A missing namespace counts as a full board. Only an imported board can lack the namespace for a trigger's items.
	p.full = p.full || space == nil
	if p.full {
		return false
	}
	ref := strings.TrimPrefix(f.Ref, "kv:")
	e := &boardpb.Entry{Key: p.nextKey(t.Post), Author: t.Author, Summary: summaryOf(t, ref), Cites: []string{f.Ref},
		Triggered: true, Depth: f.Depth + 1, Chain: extend(f.Chain, t.Name), Attachments: f.Attachments}
	e.Value = input(f, t, ref, inputLimit(x.Settings(), space))
	x.Budget().Spend(3*limits.ChangeWork + (len(e.Value)+filelist.Bytes(e.Attachments))/bytesPerUnit)
	x.Cite(e.Cites)
	p.full = !p.makeRoom(e.Key, itemBytes(x, e))
	if p.full {
		return false
	}
	parkReason := ""
	if e.Depth > t.MaxDepth {
		parkReason = fmt.Sprintf("%d triggers in a row led to this item, and the limit is %d: %s", e.Depth, t.MaxDepth, e.Chain)
	}
	x.As(&boardpb.Command{Board: x.BoardName(), Actor: &boardpb.Actor{Principal: t.Author}}, func() { board.PostTriggered(x, e, parkReason) })
	// The lineage says where an item came from. The board reads it only in these two cases, so other items do not store it.
	if f.Lineage.GetCauseItem() != "" || f.Lineage.GetEvent() == onInvalidated {
		l := x.CloneLease(x.Lease(e.Key))
		l.Lineage = f.Lineage
		x.PutLease(l)
	} else if t.Event == onWrite {
		x.MootIfInvalidated(e.Key, f.Ref)
	}
	// Since the event, the trigger may have been removed, or replaced by another of the same name.
	if now := x.Trigger(t.Name); now != nil && now.Rev == t.Rev {
		x.EditTrigger(t.Name).Posted++
	}
	p.posted++
	return true
}

// itemBytes is the room that the item with the input e needs.
func itemBytes(x *state.Txn, e *boardpb.Entry) uint64 {
	return state.EntryBytes(e) + state.LeaseBytes + x.GrowthOfWaits(e.Key)
}

// inputLimit is the most bytes that an item's input may have: the limit on a value, but at most a quarter of the board. An
// item that never fits would hold up all the items behind it.
func inputLimit(settings *boardpb.BoardSettings, space *state.Space) uint64 {
	return min(cmp.Or(space.MaxValueBytes, settings.GetMaxValueBytes(), state.DefaultValueBytes), cmp.Or(settings.GetMaxBoardBytes(), state.DefaultBoardBytes)/4)
}

// makeRoom tells whether an item fits. It may drop old history to make room, and the item may still not fit. So it drops history
// only where such a failure makes the caller discard the Txn, which brings the history back.
func (p *poster) makeRoom(key string, need uint64) bool {
	switch {
	case p.mayRefuse:
		return board.RoomFor(p.x, key, need) == nil
	case p.mayDiscard && p.posted == 0:
		return p.x.MakeRoom(key, need)
	}
	return p.x.HasRoom(need)
}

// nextKey names an item after the rev that posts it, so no key comes twice, not even after a purge.
func (p *poster) nextKey(prefix string) string {
	if p.numbered == nil {
		p.numbered = map[string]int{}
	}
	for {
		key := prefix + strconv.FormatUint(p.x.Rev(), 10)
		p.numbered[prefix]++
		if p.numbered[prefix] > 1 {
			key += "-" + strconv.Itoa(p.numbered[prefix])
		}
		if p.x.Key(key) == nil && p.x.Lease(key) == nil {
			return key
		}
		p.x.Budget().Spend(limits.ReadWork)
	}
}

func summaryOf(t *boardpb.Trigger, ref string) string {
	if summary := t.Name + " " + ref; len(summary) <= state.MaxSummary {
		return summary
	}
	return t.Name
}

// extend adds a name to a chain, and drops the oldest ones that no longer fit.
func extend(chain, name string) string {
	if chain == "" {
		return name
	}
	for chain += chainLink + name; len(chain) > limits.MaxChainBytes; {
		_, chain, _ = strings.Cut(chain, chainLink)
	}
	return chain
}

// input builds the JSON value of an item. What others wrote (reason, source and value) must come after "depth", because
// triggerinfo.InputWithheld cuts the text there.
func input(f *boardpb.Firing, t *boardpb.Trigger, ref string, limit uint64) []byte {
	out := append(make([]byte, 0, 256+len(f.Value)), '{')
	out = appendFields(out, [][2]string{{"ref", ref}, {"key", f.Key}, {"author", f.Author}, {"trigger", t.Name}, {"event", t.Event.Word()}})
	out = strconv.AppendUint(append(out, `"depth":`...), uint64(f.Depth)+1, 10)
	if f.Reason != "" {
		out = appendString(append(out, `,"reason":`...), f.Reason)
	}
	if f.Source != "" {
		out = appendString(append(out, `,"source":`...), f.Source)
	}
	if len(f.Value) == 0 || uint64(len(out)+len(`,"value":}`)+len(f.Value)) > limit {
		return append(out, `,"value_omitted":true}`...)
	}
	return append(append(append(out, `,"value":`...), f.Value...), '}')
}

func appendFields(out []byte, fields [][2]string) []byte {
	for _, field := range fields {
		out = append(appendString(append(appendString(out, field[0]), ':'), field[1]), ',')
	}
	return out
}

// appendString writes a JSON string. It avoids encoding/json, whose output changes between versions of Go, because every node
// must produce the same bytes.
func appendString(out []byte, text string) []byte {
	out = append(out, '"')
	for _, c := range []byte(text) {
		switch {
		case c == '"' || c == '\\':
			out = append(out, '\\', c)
		case c == '\n':
			out = append(out, `\n`...)
		case c < ' ':
			out = fmt.Appendf(out, `\u%04x`, c)
		default:
			out = append(out, c)
		}
	}
	return append(out, '"')
}
