package state

import "raftboard/fsm/values"

// HasJob tells whether a long operation is under way. It may have values that no View shows yet.
func (s *State) HasJob() bool { return s.Job() != nil || s.preparation != nil }

// EachStoredValue calls each for the values that the View has in the store of large values, until it answers false. It reads none
// of them. A value that several records share comes several times.
func (v *View) EachStoredValue(each func(*values.Ref) bool) {
	value := func(ref *values.Ref) bool { return ref == nil || each(ref) }
	version := func(p *packed) bool { return p.apart() == nil || each(p.apart().value) }
	history := func(k *Key) bool {
		for _, p := range k.versions {
			if !version(p) {
				return false
			}
		}
		return true
	}
	boardsOf(v).Scan(func(_ string, p *published) bool {
		entries := entryTable.all(p, history) && sparedTable.all(p, version)
		return entries && jobStepTable.all(p, func(s storedStep) bool { return value(s.apart) }) &&
			partTable.all(p, func(s storedPart) bool { return value(s.apart) })
	})
}
