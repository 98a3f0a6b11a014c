package concurrent

import "sync"

// Set is a set of comparable values that several goroutines may use. Its zero value is empty.
// A sync.Map or a generic type would do, but each package that can reach one compiles its methods again.
type Set struct {
	mu      sync.Mutex
	members map[any]bool
}

// Add tells whether v is new.
func (s *Set) Add(v any) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.members[v] {
		return false
	}
	if s.members == nil {
		s.members = map[any]bool{}
	}
	s.members[v] = true
	return true
}

// Delete removes v.
func (s *Set) Delete(v any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.members, v)
}

// Members returns a copy of the set, in no order.
func (s *Set) Members() (all []any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for v := range s.members {
		all = append(all, v)
	}
	return all
}
