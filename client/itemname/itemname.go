package itemname

import (
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

const (
	// digits are in the order of their bytes, and lack the letters that look like others.
	digits     = "0123456789abcdefghjkmnpqrstvwxyz"
	digitBits  = 5
	partDigits = 9
)

// Name is a time in milliseconds and a serial number. Its text has 18 characters, and sorts in that order.
type Name struct{ ms, serial int64 }

// process is the one sequence of this process. It keeps all names in order, whichever client asks for them.
var process sequence

// Reserve returns the first of count consecutive names. They sort after all names that this process has made before.
func Reserve(count int) Name { return process.reserve(time.Now(), count) }

type sequence struct {
	mu   sync.Mutex
	next Name
}

func (s *sequence) reserve(now time.Time, count int) Name {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ms := now.UnixMilli(); ms > s.next.ms {
		// A random first serial number keeps the names of different processes apart. It lies in the lower half of the range, which
		// leaves room to count upwards.
		s.next = Name{ms, rand.Int64N(1 << (partDigits*digitBits - 1))}
	}
	first := s.next
	s.next = first.Plus(count)
	return first
}

// Plus returns the name that is some places further on.
func (n Name) Plus(places int) Name { return Name{n.ms, n.serial + int64(places)} }

// Time is when the name was made.
func (n Name) Time() time.Time { return time.UnixMilli(n.ms) }

func (n Name) String() string {
	text := make([]byte, 0, 2*partDigits)
	for _, part := range []int64{n.ms, n.serial} {
		for place := partDigits - 1; place >= 0; place-- {
			text = append(text, digits[part>>(place*digitBits)&(1<<digitBits-1)])
		}
	}
	return string(text)
}

// Keys returns a function that gives the key of each item of a list. The first item gets the name n, and the others the names
// after it.
func (n Name) Keys(queue string) func(index int) string {
	return func(index int) string { return queue + "/" + n.Plus(index).String() }
}

// Parse reads a name, or the name at the end of a key.
func Parse(key string) (_ Name, ok bool) {
	text := key[strings.LastIndexByte(key, '/')+1:]
	if len(text) != 2*partDigits {
		return Name{}, false
	}
	var parts [2]int64
	for i := range len(text) {
		digit := strings.IndexByte(digits, text[i])
		if digit < 0 {
			return Name{}, false
		}
		parts[i/partDigits] = parts[i/partDigits]<<digitBits | int64(digit)
	}
	return Name{parts[0], parts[1]}, true
}

// Queue turns emails/, emails/* and emails/** into emails. It is not ok if what is left is empty or
// a pattern.
func Queue(text string) (queue string, ok bool) {
	for _, ending := range []string{"/**", "/*", "/"} {
		if queue, ok = strings.CutSuffix(text, ending); ok {
			break
		}
	}
	return queue, queue != "" && !strings.Contains(queue, "*")
}
