package state

import (
	"cmp"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

// When a trigger posts an item, the item's input holds a copy of the cause, which is the record that fired the trigger. A reader
// who may read the item but not the cause gets the input without that copy, and without its files.

// KeyScope is the keys that a credential reaches. Nil is the whole board, with its messages and files.
type KeyScope struct {
	patterns []Pattern
	isJob    bool // it is that of a job's credential
}

// ScopeOf returns the scope of an actor's credential. A credential that the cluster has no record of reaches nothing.
func ScopeOf(cluster *boardpb.ClusterRecord, a *boardpb.Actor) *KeyScope {
	if job := a.GetJob(); job != nil { // its keys are within those of the worker's credential
		return &KeyScope{patterns: parsedKeys(job.Keys), isJob: true}
	}
	if a.GetCredential() == "" {
		return nil
	}
	at, found := slices.BinarySearchFunc(cluster.Credentials, a.Credential, func(c *boardpb.Credential, id string) int { return cmp.Compare(c.Id, id) })
	if !found {
		return &KeyScope{}
	}
	keys := cluster.Credentials[at].Keys
	if len(keys) == 0 {
		return nil
	}
	return &KeyScope{patterns: parsedKeys(keys)}
}

func parsedKeys(keys []string) (patterns []Pattern) {
	for _, text := range keys {
		p, _ := ParsePattern(text) // checked when the credential was made
		patterns = append(patterns, p)
	}
	return patterns
}

// Patterns returns those of a limited scope. Callers must not change the list.
func (s *KeyScope) Patterns() []Pattern { return s.patterns }

// Reaches tells whether a key is within the scope.
func (s *KeyScope) Reaches(key string) bool {
	return s == nil || slices.ContainsFunc(s.patterns, func(p Pattern) bool { return p.Match(key) })
}

// Overlaps tells whether some key of a pattern is within the scope.
func (s *KeyScope) Overlaps(p Pattern) bool {
	return s == nil || slices.ContainsFunc(s.patterns, p.Overlaps)
}

// Covers tells whether all keys of a pattern are within the scope. A text that is no pattern is within no limited scope.
func (s *KeyScope) Covers(pattern string) bool {
	if s == nil {
		return true
	}
	wanted, problem := ParsePattern(pattern)
	return problem == "" && slices.ContainsFunc(s.patterns, func(p Pattern) bool { return p.Covers(wanted) })
}

// withholds tells whether e is the input of a triggered item whose cause is outside the scope. Such an input cites its cause
// first.
func (s *KeyScope) withholds(e *boardpb.Entry) bool {
	if isCopy := e.GetTriggered() && !e.Erased; s == nil || !isCopy || len(e.Cites) == 0 {
		return false
	}
	cause, _ := ParseRef(e.Cites[0])
	return cause.Kind == RefMessage || !s.Reaches(cause.Key)
}

// Value is the value of an entry as a reader with this scope may see it.
func (s *KeyScope) Value(e *boardpb.Entry) []byte {
	if s.withholds(e) {
		return triggerinfo.InputWithheld(e.Value)
	}
	return e.Value
}

// Shown is Value for a whole entry, which may be nil.
func (s *KeyScope) Shown(e *boardpb.Entry) *boardpb.Entry {
	if s.withholds(e) {
		e = copyEntry(new(boardpb.Entry), e)
		e.Value, e.Attachments = triggerinfo.InputWithheld(e.Value), nil
	}
	return e
}

// For is the board as an actor may see it. It does not check that the actor may read a key at all.
func (b *Board) For(a *boardpb.Actor) *Board {
	scope := ScopeOf(b.Cluster(), a)
	if scope == nil {
		return b
	}
	shown := *b
	shown.reader = scope
	return &shown
}

// Scope is the scope of the actor that was passed to Board.For.
func (b *Board) Scope() *KeyScope { return b.reader }

// AttachmentsAt returns the files of a version, or tells that it has some which the reader's scope does not reach.
func (b *Board) AttachmentsAt(key string, version uint64) (files []*boardpb.Attachment, withheld bool) {
	e := b.Whole().HeaderAt(key, version)
	if !b.reader.Reaches(key) || b.reader.withholds(e) {
		return nil, len(e.GetAttachments()) > 0
	}
	return e.GetAttachments(), false
}

// withhold returns a stored entry as the reader may see it. That is p itself unless something must be left out.
func (b *Board) withhold(p *packed) *packed {
	if b.reader == nil || p.lists&listsCites == 0 {
		return p
	}
	if b.reader.withholds(p.header()) {
		return new(encoder).packEntry(b.name, b.reader.Shown(p.entry()))
	}
	return p
}

// withholdKey applies withhold to every version of a key. It copies the key only if some version changes.
func (b *Board) withholdKey(k *Key) *Key {
	if b.reader == nil || k == nil {
		return k
	}
	// A key in an append-only namespace that was never deleted has never been an item. It may have a million versions, so skip
	// the walk.
	if space := b.schema.Find(k.versions[0].key()); space != nil && space.Mode == boardpb.Mode_MODE_APPEND && k.deleted() == 0 {
		return k
	}
	shown := k
	for i, p := range k.versions {
		if cut := b.withhold(p); cut != p {
			if shown == k {
				shown = &Key{series: series[*packed]{versions: slices.Clone(k.versions)}, marks: k.marks}
			}
			shown.versions[i] = cut
		}
	}
	if shown != k && k.intact() != nil {
		shown.findIntact()
	}
	return shown
}
