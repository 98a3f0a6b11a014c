package keynames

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

// ItemName is a time in milliseconds and a serial number. Its text has 18 characters, and sorts in that order.
type ItemName struct{ ms, serial int64 }

// process is the one sequence of this process. It keeps all names in order, whichever client asks for them.
var process sequence

// ReserveItemNames returns the first of count consecutive names. They sort after all names that this process has made before.
func ReserveItemNames(count int) ItemName { return process.reserve(time.Now(), count) }

type sequence struct {
	mu   sync.Mutex
	next ItemName
}

func (s *sequence) reserve(now time.Time, count int) ItemName {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ms := now.UnixMilli(); ms > s.next.ms {
		// A random first serial number keeps the names of different processes apart. It lies in the lower half of the range, which
		// leaves room to count upwards.
		s.next = ItemName{ms, rand.Int64N(1 << (partDigits*digitBits - 1))}
	}
	first := s.next
	s.next = first.Plus(count)
	return first
}

// Plus returns the name that is some places further on.
func (n ItemName) Plus(places int) ItemName { return ItemName{n.ms, n.serial + int64(places)} }

// Time is when the name was made.
func (n ItemName) Time() time.Time { return time.UnixMilli(n.ms) }

func (n ItemName) String() string {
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
func (n ItemName) Keys(queue string) func(index int) string {
	return func(index int) string { return queue + "/" + n.Plus(index).String() }
}

// ParseItemName reads a name, or the name at the end of a key.
func ParseItemName(key string) (_ ItemName, ok bool) {
	text := key[strings.LastIndexByte(key, '/')+1:]
	if len(text) != 2*partDigits {
		return ItemName{}, false
	}
	var parts [2]int64
	for i := range len(text) {
		digit := strings.IndexByte(digits, text[i])
		if digit < 0 {
			return ItemName{}, false
		}
		parts[i/partDigits] = parts[i/partDigits]<<digitBits | int64(digit)
	}
	return ItemName{parts[0], parts[1]}, true
}

// ParseQueue turns emails/, emails/* and emails/** into emails. It is not ok if what is left is empty or
// a pattern.
func ParseQueue(text string) (queue string, ok bool) {
	for _, ending := range []string{"/**", "/*", "/"} {
		if queue, ok = strings.CutSuffix(text, ending); ok {
			break
		}
	}
	return queue, queue != "" && !strings.Contains(queue, "*")
}
