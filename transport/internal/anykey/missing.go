package anykey

import (
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Missing holds the namespaces that a command needs and its board lacks.
type Missing struct {
	// Written lists the namespaces that the command writes to. Each has the mode that the command implies, and stays declared if
	// the board accepts the command.
	Written []*boardpb.Namespace
	// Mentioned lists the namespaces that the command only looks at, as the guard of a txn does. That implies no mode, so they
	// are removed again after the command.
	Mentioned []*boardpb.Namespace

	schema     *state.Schema
	bareQueues []string // keys such as "jobs" that the command uses as a queue; see addQueue
}

// MissingFor returns the namespaces that c needs and b lacks. The command need not be valid, and the board may be nil.
func MissingFor(b *state.Board, c *boardpb.Command) Missing {
	if b == nil {
		return Missing{}
	}
	m := Missing{schema: b.Schema()}
	m.addWrite(c)
	m.addTxn(c.GetTxn())
	m.addTrigger(c.GetTriggerAdd())
	m.addQueue(c.GetClaimNext().GetPattern())
	m.addQueue(c.GetComplete().GetNext().GetPattern())
	m.addQueue(c.GetQueueSet().GetPattern())
	for _, step := range c.GetWorkBatch().GetSteps() {
		m.addQueue(step.GetClaimNext().GetPattern())
		m.addQueue(step.GetComplete().GetNext().GetPattern())
	}
	for _, item := range c.GetEnqueue().GetItems() {
		m.addQueue(item.GetKey())
		for _, earlier := range item.GetAfter() {
			m.addQueue(earlier)
		}
	}
	return m
}

// All lists what must be declared before the command runs.
func (m *Missing) All() []*boardpb.Namespace { return slices.Concat(m.Written, m.Mentioned) }

// Kept lists what stays declared after the command got this answer.
func (m *Missing) Kept(r *boardpb.Result) []*boardpb.Namespace {
	accepted := r.Code == boardpb.Code_CODE_UNSPECIFIED && r.Outcome != boardpb.Outcome_OUTCOME_CONFLICT
	switch {
	// A replayed answer means that this try wrote nothing. Neither did an accepted command with a FailedOp: that is a txn which
	// met a held or finished item.
	case r.Replayed, r.FailedOp != nil && accepted:
		return nil
	// A command with the code unavailable may have been applied, or else it will be sent again.
	case accepted, r.Code == boardpb.Code_CODE_UNAVAILABLE:
		return m.Written
	case r.Code == boardpb.Code_CODE_UNDECLARED_NAMESPACE && slices.Contains(m.bareQueues, r.Key):
		// The board refused a bare name such as "jobs" (see addQueue). Keep jobs/** declared, so that the hint of the refusal
		// need not tell the caller to declare it.
		return slices.DeleteFunc(slices.Clone(m.Written), func(ns *boardpb.Namespace) bool { return ns.Pattern != r.Key+"/**" })
	}
	return nil
}

// write is a command, or an operation of a txn.
type write interface {
	GetSet() *boardpb.Set
	GetAppend() *boardpb.Append
	GetClaim() *boardpb.Claim
}

func (m *Missing) addWrite(w write) {
	m.add(&m.Written, w.GetSet().GetKey(), boardpb.Mode_MODE_SHARED)
	m.add(&m.Written, w.GetAppend().GetKey(), boardpb.Mode_MODE_APPEND)
	m.addClaim(w.GetClaim().GetKey())
	for _, key := range w.GetClaim().GetKeys() {
		m.addClaim(key)
	}
}

// addClaim adds the namespace of a claimed key, unless that key is the name of a queue. The caller then wants an item of the
// queue, and would get a lock on the name instead.
func (m *Missing) addClaim(key string) {
	if !NamesQueue(m.schema, key) {
		m.add(&m.Written, key, boardpb.Mode_MODE_LEASED)
	}
}

// NamesQueue tells whether the keys right below a key are items.
func NamesQueue(schema *state.Schema, key string) bool {
	below := schema.Find(key + "/x")
	return below != nil && below.Mode == boardpb.Mode_MODE_LEASED
}

func (m *Missing) addTxn(txn *boardpb.Txn) {
	for _, op := range txn.GetOps() {
		m.addWrite(op)
	}
	for _, op := range txn.GetOps() {
		m.mention(op.GetDelete().GetKey())
	}
	for _, guard := range txn.GetGuards() {
		m.mention(guard.GetAbsent())
		m.mention(guard.GetExists())
		m.mention(guard.GetVersion().GetKey())
	}
}

func (m *Missing) addTrigger(t *boardpb.TriggerAdd) {
	if t == nil || t.SwitchesSchedule() {
		return
	}
	m.addQueue(board.ItemPrefix(t.Post) + "*")
	if t.Schedule != nil {
		return
	}
	switch t.Event {
	case boardpb.TriggerEvent_TRIGGER_EVENT_QUESTION: // its pattern matches names of agents
	case boardpb.TriggerEvent_TRIGGER_EVENT_DONE, boardpb.TriggerEvent_TRIGGER_EVENT_PARKED, boardpb.TriggerEvent_TRIGGER_EVENT_STALLED:
		m.addQueue(t.On)
	default:
		// A trigger on the key "findings" would never fire for "findings/a". If such keys below it are declared, leave the key
		// undeclared, so that the board refuses the trigger.
		if hasKeysBelow := m.schema.Find(t.On+"/x") != nil; !hasKeysBelow {
			m.mention(t.On)
		}
	}
}

// addQueue declares the namespace of a queue. For a key without a slash, such as "jobs", it declares jobs/**, because the key
// alone would be a queue of one item. The board then refuses that key.
func (m *Missing) addQueue(key string) {
	if !strings.Contains(key, "/") && PatternFor(m.schema, key) != "" {
		m.bareQueues = append(m.bareQueues, key)
		key += "/**"
	}
	m.add(&m.Written, key, boardpb.Mode_MODE_LEASED)
}

func (m *Missing) mention(key string) { m.add(&m.Mentioned, key, boardpb.Mode_MODE_SHARED) }

func (m *Missing) add(to *[]*boardpb.Namespace, key string, mode boardpb.Mode) {
	pattern := PatternFor(m.schema, key)
	if pattern == "" || len(*to) > state.MaxNamespaces { // that is too many already
		return
	}
	if !slices.ContainsFunc(m.All(), func(ns *boardpb.Namespace) bool { return ns.Pattern == pattern }) {
		*to = append(*to, &boardpb.Namespace{Pattern: pattern, Mode: mode})
	}
}

// PatternFor is the namespace that a first write declares for a key or a pattern: a/** for a/b, and a for a.
// It is "" if that would overlap a namespace of the board, or if the first segment is not a plain name.
func PatternFor(schema *state.Schema, key string) string {
	if key == "" || schema.Find(key) != nil {
		return ""
	}
	text, _, nested := strings.Cut(key, "/")
	if state.CheckKey(text) != "" {
		return ""
	}
	if nested {
		text += "/**"
	}
	if pattern, why := state.ParsePattern(text); why != "" || len(schema.Meets(pattern)) > 0 {
		return ""
	}
	return text
}
