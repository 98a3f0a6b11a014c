package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const (
	perSecond = 200 // the requests that the provider accepts within any second
	// The provider answers 429 to one in overloadEvery prompts. It does so overloadTimes in a row, which is more often than
	// the prompt has attempts. So the prompt succeeds only if a 429 uses up no attempt.
	overloadEvery, overloadTimes = 50, maxAttempts + 1
	// The provider does not answer one in hangEvery prompts at all, until it is repaired.
	hangEvery = 251
	thinkTime = 20 * time.Millisecond
)

// provider stands in for the server of a language model.
type provider struct {
	mu       sync.Mutex
	accepted []time.Time // within the last second, oldest first
	refused  map[int]int // how often each prompt was turned away as overloaded
	repaired bool

	tooFast, overloaded, hung int // how many requests met each kind of trouble
}

func (s *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var p prompt
	var a, b int
	err := json.NewDecoder(r.Body).Decode(&p)
	if err == nil {
		_, err = fmt.Sscanf(p.Text, question, &a, &b)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	accepted, hangs := s.admit(p.ID)
	switch {
	case !accepted:
		w.Header().Set("Retry-After", "1")
		http.Error(w, "try again later", http.StatusTooManyRequests)
	case hangs:
		<-r.Context().Done()
	default:
		time.Sleep(thinkTime)
		if p.ID%7 == 0 { // answer wrongly, so that the evaluation has mistakes to find
			b++
		}
		_, _ = fmt.Fprintln(w, a+b) // the caller may have gone
	}
}

func (s *provider) admit(id int) (accepted, hangs bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for len(s.accepted) > 0 && now.Sub(s.accepted[0]) >= time.Second {
		s.accepted = s.accepted[1:]
	}
	switch {
	case len(s.accepted) >= perSecond:
		s.tooFast++
		return false, false
	case id%overloadEvery == 0 && s.refused[id] < overloadTimes:
		s.refused[id]++
		s.overloaded++
		return false, false
	}
	s.accepted = append(s.accepted, now)
	hangs = id%hangEvery == 0 && !s.repaired
	if hangs {
		s.hung++
	}
	return true, hangs
}

// repair ends the hanging.
func (s *provider) repair() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.repaired = true
}

func (s *provider) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("answered 429 to %d requests above its limit and to %d others, and hung on %d", s.tooFast, s.overloaded, s.hung)
}
