package state

import (
	"slices"
	"strings"
)

// ReachedKeys is Keys for only those keys that the reader's scope reaches. It jumps over the others, so that a reader with one
// group of keys does not pay for the thousands of groups beside it.
func (b *Board) ReachedKeys(from string, each func(key string, k *Key) bool) {
	if b.reader == nil {
		b.Keys(from, each)
		return
	}
	more := true
	for _, prefix := range b.reader.prefixes() {
		b.Keys(max(from, prefix), func(key string, k *Key) bool {
			if !strings.HasPrefix(key, prefix) {
				return false
			}
			more = !b.reader.Reaches(key) || each(key, k)
			return more
		})
		if !more {
			return
		}
	}
}

// prefixes returns, in order, texts of which every key of the scope begins with exactly one.
func (s *KeyScope) prefixes() (apart []string) {
	all := make([]string, len(s.patterns))
	for i, p := range s.patterns {
		all[i] = p.Prefix()
	}
	slices.Sort(all)
	for _, prefix := range all {
		if len(apart) == 0 || !strings.HasPrefix(prefix, apart[len(apart)-1]) {
			apart = append(apart, prefix)
		}
	}
	return apart
}

// IsJob tells whether the scope is that of a job's credential.
func (s *KeyScope) IsJob() bool { return s != nil && s.isJob }

// HidesName tells whether a reader may not even learn that a record exists. That holds for a job, and for all that is beyond its
// keys. A token that is limited to some keys sees the names of the sources that they rest on.
func (s *KeyScope) HidesName(ref string) bool {
	if !s.IsJob() {
		return false
	}
	r, why := ParseRef(ref)
	return why != "" || r.Kind != RefKey && r.Kind != RefLease || !s.Reaches(r.Key)
}
