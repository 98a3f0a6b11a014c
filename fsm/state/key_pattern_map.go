package state

import (
	"slices"
	"strings"
)

// patternMap maps patterns to values, and finds those that match a key. It files each pattern under the
// text before its first star and after its last one, so a key is compared only with patterns that it may match.
type patternMap[V any] struct {
	byEnds  map[patternEnds][]patternValue[V]
	lengths []endLengths
	meter   *meter // may be nil
}

type patternEnds struct{ prefix, suffix string }

// endLengths counts the patterns whose prefix and suffix have one pair of lengths. For each such pair, matching cuts the ends
// off a key and looks them up.
type endLengths struct {
	prefix, suffix, patterns int
	// hashBits is a Bloom filter, with a bit set for the hashByte of each pattern ever added. It saves the lookup for most
	// keys.
	hashBits [4]uint64
}

// hashByte is a cheap hash of the bytes in which patterns mostly differ.
func (e patternEnds) hashByte() (m byte) {
	if n := len(e.prefix); n > 0 {
		m = e.prefix[n-1] + 31*e.prefix[n*3/4]
	}
	if n := len(e.suffix); n > 0 {
		m += e.suffix[n-1] + 37*e.suffix[0]
	}
	return m
}

type patternValue[V any] struct {
	pattern Pattern
	value   V
}

func endsOf(p Pattern) patternEnds {
	if p.Literal() {
		return patternEnds{prefix: p.text}
	}
	return patternEnds{p.Prefix(), p.text[strings.LastIndexByte(p.text, '*')+1:]}
}

// get returns the zero value for a pattern that is not there.
func (m *patternMap[V]) get(p Pattern) (none V) {
	for _, one := range m.byEnds[endsOf(p)] {
		if one.pattern.text == p.text {
			return one.value
		}
	}
	return none
}

func (m *patternMap[V]) empty() bool { return len(m.lengths) == 0 }

// overlaps tells whether one of the patterns shares a key with p.
func (m *patternMap[V]) overlaps(p Pattern) bool {
	for _, list := range m.byEnds { // the answer does not depend on the order
		if slices.ContainsFunc(list, func(one patternValue[V]) bool { return one.pattern.Overlaps(p) }) {
			return true
		}
	}
	return false
}

// add adds a pattern, which must not be in the map yet.
func (m *patternMap[V]) add(p Pattern, v V) {
	if m.byEnds == nil {
		m.byEnds = map[patternEnds][]patternValue[V]{}
	}
	ends := endsOf(p)
	m.byEnds[ends] = append(m.byEnds[ends], patternValue[V]{p, v})
	m.count(ends, +1)
}

// remove removes a pattern, which must be in the map.
func (m *patternMap[V]) remove(p Pattern) {
	ends := endsOf(p)
	m.byEnds[ends] = slices.DeleteFunc(m.byEnds[ends], func(one patternValue[V]) bool { return one.pattern.text == p.text })
	if len(m.byEnds[ends]) == 0 {
		delete(m.byEnds, ends)
	}
	m.count(ends, -1)
}

// count updates m.lengths for a pattern that was added (n is +1) or removed (n is -1).
func (m *patternMap[V]) count(ends patternEnds, n int) {
	i := slices.IndexFunc(m.lengths, func(l endLengths) bool { return l.prefix == len(ends.prefix) && l.suffix == len(ends.suffix) })
	if i < 0 {
		i = len(m.lengths)
		m.lengths = append(m.lengths, endLengths{prefix: len(ends.prefix), suffix: len(ends.suffix)})
	}
	m.lengths[i].hashBits[ends.hashByte()/64] |= 1 << (ends.hashByte() % 64)
	m.lengths[i].patterns += n
	if m.lengths[i].patterns == 0 {
		m.lengths = slices.Delete(m.lengths, i, i+1)
	}
}

// matching calls each for the patterns that match a key, in no fixed order. It returns how many lookups and
// comparisons that took.
func (m *patternMap[V]) matching(key string, each func(V)) (work int) {
	for i := range m.lengths {
		n := &m.lengths[i]
		if n.prefix+n.suffix > len(key) {
			continue
		}
		var candidates []patternValue[V]
		ends := patternEnds{key[:n.prefix], key[len(key)-n.suffix:]}
		if hash := ends.hashByte(); n.hashBits[hash/64]&(1<<(hash%64)) != 0 {
			candidates = m.byEnds[ends]
		}
		work += 1 + len(candidates)
		for _, one := range candidates {
			m.meter.spend(1)
			if one.pattern.Match(key) {
				each(one.value)
			}
		}
	}
	return work
}
