package phase

import (
	"bytes"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// listed bounds the keys that an answer names.
const listed = 64

// object is the top-level members of a phase's data, in their order.
type object []board.Member

func parse(d *boardpb.PhaseData) object {
	if d == nil {
		return nil // version 0
	}
	members, _ := board.Members(d.Data)
	return members
}

// values finds members by name; a name that is not there has nil.
func (o object) values() map[string][]byte {
	out := make(map[string][]byte, len(o))
	for _, m := range o {
		out[m.Name] = m.Value
	}
	return out
}

// valuesOf finds those whose names the other object has too.
func (o object) valuesOf(other object) map[string][]byte {
	asked, out := other.values(), make(map[string][]byte, len(other))
	for _, m := range o {
		if _, is := asked[m.Name]; is {
			out[m.Name] = m.Value
		}
	}
	return out
}

// size is how many bytes the members have.
func (o object) size() (n int) {
	for _, m := range o {
		n += len(m.Raw) + len(m.Value)
	}
	return n
}

// text writes an object; names and values stay as they were written.
func (o object) text() []byte {
	out := append(make([]byte, 0, o.size()+2*len(o)+2), '{')
	for i, m := range o {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(append(append(out, m.Raw...), ':'), m.Value...)
	}
	return append(out, '}')
}

// opened is a phase whose data the caller may change: under the lock, or with the lock taken for
// this one commit (SPEC PH-8). held is the generation the caller holds, 0 if none; generation
// the one under which it writes.
func opened(x *state.Txn, id string, claimed uint64) (p, next *boardpb.Phase, held, generation uint64, r *boardpb.Result) {
	if p, r = find(x, id); r != nil {
		return nil, nil, 0, 0, r
	}
	if held, r = board.HoldsLock(x, state.PhaseKey(id), claimed); r != nil {
		return nil, nil, 0, 0, r // before the status: who lost the lock hears that (SPEC F-20)
	}
	if p.Status == completed {
		return nil, nil, 0, 0, wrongState(p)
	}
	if held > 0 {
		return p, state.ClonePhase(p), held, held, nil
	}
	if next, generation, r = pass(x, p, state.PhaseKey(id)); r != nil {
		return nil, nil, 0, 0, r
	}
	return p, next, 0, generation, nil
}

// write changes data (SPEC PH-12).
func write(x *state.Txn, o *boardpb.PhaseWrite) *boardpb.Result {
	if r := board.OtherFence(x, o.Fence); r != nil {
		return r
	}
	p, next, held, generation, r := opened(x, o.Phase, o.Generation)
	if r != nil {
		return r
	}
	key := state.PhaseKey(p.Id)
	if o.GetVersionRead() > p.Version {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Key: key, Field: board.FieldVersionRead, Got: o.GetVersionRead(), Limit: p.Version}
	}
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Generation: generation}
	current, changes, r := merge(x, p, o, out)
	if r == nil {
		r = store(x, next, current, changes)
	}
	if r == nil {
		next, r = withInputs(x, next, o.Inputs)
	}
	if r != nil {
		return r
	}
	out.Version = next.Version
	x.PutPhase(next)
	emit(x, boardpb.Kind_KIND_PHASE_WRITE, next, p.Version, generation)
	if o.Complete {
		if r := finish(x, state.ClonePhase(next), held); r != nil {
			return r
		}
	}
	return out
}

// pass takes the lock for one commit. It makes an owner only where there was none: a write
// never takes a phase from somebody.
func pass(x *state.Txn, p *boardpb.Phase, key string) (*boardpb.Phase, uint64, *boardpb.Result) {
	if r := ready(x, p); r != nil {
		return nil, 0, r
	}
	generation, r := board.PassLock(x, key)
	if r != nil {
		return nil, 0, r
	}
	next := begun(x, p)
	if p.Status == inProgress {
		next.Inputs, next.StaleInputs = p.Inputs, p.StaleInputs
	}
	if next.Owner == "" {
		next.Owner = board.Caller(x)
	}
	return next, generation, nil
}

// merge compares the patch with the current data: three ways, key by key (SPEC PH-13). It gives
// the current data and what the patch changes of it.
func merge(x *state.Txn, p *boardpb.Phase, o *boardpb.PhaseWrite, out *boardpb.Result) (current, changes object, r *boardpb.Result) {
	newest, read := x.PhaseData(p.Id, p.Version), x.PhaseData(p.Id, o.GetVersionRead())
	c := compare(newest, read, p.Version, o)
	if read.GetErased() && read != newest { // the patch may repeat what was erased
		r = conflict(p, newest, o.GetVersionRead(), nil)
		r.Field = board.FieldErasedBase
		return nil, nil, r
	}
	if len(c.overlap) > 0 {
		return nil, nil, conflict(p, newest, o.GetVersionRead(), c.overlap)
	}
	out.Merged, out.Theirs = len(c.theirs) > 0, few(c.theirs)
	return c.current, c.mine, nil
}

func conflict(p *boardpb.Phase, newest *boardpb.PhaseData, read uint64, overlap []string) *boardpb.Result {
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: state.PhaseKey(p.Id), YourVersion: read, Overlap: few(overlap)}
	board.DescribePhase(r, newest)
	return r
}

// changedSince is the conflict of a caller that decided on another version than the newest.
func changedSince(x *state.Txn, p *boardpb.Phase, read uint64) *boardpb.Result {
	newest := x.PhaseData(p.Id, p.Version)
	since := compare(newest, x.PhaseData(p.Id, read), p.Version, &boardpb.PhaseWrite{Patch: []byte("{}"), VersionRead: &read})
	return conflict(p, newest, read, since.theirs)
}

// comparison is a change laid beside what others changed since its base.
type comparison struct {
	current object
	mine    object   // what the change sets; a deleted key has no value
	theirs  []string // keys that others changed since
	overlap []string // those of them that the change changes otherwise
}

// compare lays a change of one version beside the newest one. A base that is no longer kept
// makes every key theirs.
func compare(newest, read *boardpb.PhaseData, version uint64, o *boardpb.PhaseWrite) comparison {
	c := comparison{current: parse(newest)}
	base, kept, older := c.current, true, o.GetVersionRead() < version
	if older {
		if base, kept = parse(read), read != nil || o.GetVersionRead() == 0; !kept {
			base = c.current // so a replace differs from all that is there, instead of leaving it
		}
	}
	if c.mine = changesOf(o, base, kept); !older {
		return c
	}
	current := c.current
	if kept {
		current, base = apart(current, base)
	}
	now, then, want := current.values(), base.values(), c.mine.values()
	other := func(name string) {
		if kept && bytes.Equal(now[name], then[name]) && (now[name] == nil) == (then[name] == nil) {
			return
		}
		c.theirs = append(c.theirs, name)
		if v, both := want[name]; both && !bytes.Equal(v, now[name]) {
			c.overlap = append(c.overlap, name)
		}
	}
	for _, m := range current {
		other(m.Name)
	}
	for _, m := range base {
		if now[m.Name] == nil {
			other(m.Name)
		}
	}
	return c
}

// apart leaves out the members with which both objects begin and end: however many a phase has,
// two versions of it mostly differ in a few.
func apart(x, y object) (object, object) {
	same := func(a, b board.Member) bool { return a.Name == b.Name && bytes.Equal(a.Value, b.Value) }
	for len(x) > 0 && len(y) > 0 && same(x[0], y[0]) {
		x, y = x[1:], y[1:]
	}
	for len(x) > 0 && len(y) > 0 && same(x[len(x)-1], y[len(y)-1]) {
		x, y = x[:len(x)-1], y[:len(y)-1]
	}
	return x, y
}

// changesOf is what the patch changes of the base, in its order; a deleted key has no value.
func changesOf(o *boardpb.PhaseWrite, base object, kept bool) (mine object) {
	patch, _ := board.Members(o.Patch)
	then, named := base.valuesOf(patch), make(map[string]bool, len(patch)+len(o.DeleteKeys))
	for _, name := range o.DeleteKeys {
		if !named[name] {
			mine = append(mine, board.Member{Name: name})
		}
		named[name] = true
	}
	for _, m := range patch {
		if !named[m.Name] && !(kept && bytes.Equal(m.Value, then[m.Name])) {
			mine = append(mine, m)
		}
		named[m.Name] = true
	}
	if o.Replace {
		for _, m := range base {
			if !named[m.Name] {
				mine = append(mine, board.Member{Name: m.Name})
			}
		}
	}
	return mine
}

// with is an object after changes: a key keeps its place, a new one goes to the end.
func (o object) with(changes object) object {
	next, want := make(object, 0, len(o)+len(changes)), changes.values()
	for _, m := range o {
		if v, changed := want[m.Name]; changed {
			delete(want, m.Name)
			m.Value = v
		}
		if m.Value != nil {
			next = append(next, m)
		}
	}
	for _, m := range changes {
		if want[m.Name] != nil {
			next = append(next, m)
		}
	}
	return next
}

// store checks changed data against what the phase expects, and keeps it as the next version if
// it is another than the current one.
func store(x *state.Txn, p *boardpb.Phase, current, changes object) *boardpb.Result {
	key, data := state.PhaseKey(p.Id), current.with(changes)
	if name := misfit(p, changes); name != "" { // what was there before was expected then
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_SCHEMA, Key: key, Field: clip(name)}
	}
	changed := modified(current, changes)
	if r := guarded(x, p, changed); r != nil {
		return r
	}
	text, old := data.text(), x.PhaseData(p.Id, p.Version)
	if old == nil && len(data) == 0 || old != nil && bytes.Equal(old.Data, text) {
		return nil
	}
	r := board.FitsBoard(x, key, changes.size(), text)
	// A full board takes a write that does not grow it: earlier versions go (SPEC F-32).
	replaces := r.GetCode() == boardpb.Code_CODE_LIMIT_BOARD_BYTES && old != nil && len(text) <= len(old.Data)
	if r != nil && !replaces {
		return r
	}
	p.Version = x.NextPhaseVersion(p)
	x.PutPhaseData(&boardpb.PhaseData{Phase: p.Id, Version: p.Version, Data: text}, changed)
	if replaces {
		x.KeepOnlyNewestPhaseData(p.Id)
	}
	return nil
}

// modified are the names of the members that changes make another.
func modified(current, changes object) (names []string) {
	now := current.valuesOf(changes)
	for _, m := range changes {
		if was, known := now[m.Name]; !bytes.Equal(was, m.Value) || known != (m.Value != nil) {
			names = append(names, m.Name)
		}
	}
	return names
}

// misfit names a key whose value is not of the expected type, or that is not expected.
func misfit(p *boardpb.Phase, data object) string {
	expected := map[string]string{}
	for _, x := range p.Expected {
		expected[x.Key] = x.Type
	}
	for _, m := range data {
		if m.Value == nil {
			continue // deleted
		}
		want, known := expected[m.Name]
		is := board.TypeOf(m.Value)
		if !known && p.Strict || known && is != want && !(is == "integer" && want == "number") {
			return m.Name
		}
	}
	return ""
}

// lacking lists the expected keys that are not there.
func lacking(p *boardpb.Phase, data []byte) (missing []string) {
	members, _ := board.Members(data)
	have := object(members).values()
	for _, x := range p.Expected {
		if have[x.Key] == nil {
			missing = append(missing, x.Key)
		}
	}
	return few(missing)
}

// clip keeps a name that an agent made from filling an answer.
func clip(name string) string {
	if len(name) > 80 {
		return strings.ToValidUTF8(name[:80], "") + "…"
	}
	return name
}

func few(names []string) []string { return names[:min(len(names), listed)] }
