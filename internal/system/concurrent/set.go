package concurrent

import "sync"

// Set is a set that several goroutines may use. Its zero value is empty.
// A sync.Map would do, but each package that can reach one compiles its generic methods again.
type Set[T comparable] struct {
	mu      sync.Mutex
	members map[T]bool
}

// Add tells whether v is new.
func (s *Set[T]) Add(v T) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.members[v] {
		return false
	}
	if s.members == nil {
		s.members = map[T]bool{}
	}
	s.members[v] = true
	return true
}

// Delete removes v.
func (s *Set[T]) Delete(v T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.members, v)
}

// Members returns a copy of the set, in no order.
func (s *Set[T]) Members() (all []T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for v := range s.members {
		all = append(all, v)
	}
	return all
}
