package keynames

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestASetNumbersKeysAsAMapWould(t *testing.T) {
	var s Set
	numbers, random := map[string]int{}, rand.New(rand.NewPCG(1, 1))
	for range 10 * pageKeys {
		key := strconv.Itoa(random.IntN(20 * pageKeys))[1:] // some are empty
		want, known := numbers[key]
		if got, found := s.Find(key); found != known || known && got != want {
			t.Fatalf("Find(%q) = %d, %v", key, got, found)
		}
		if !known {
			want = len(numbers)
			numbers[key] = want
		}
		if got, added := s.Add(key); got != want || added == known || s.Key(got) != key || s.Len() != len(numbers) {
			t.Fatalf("Add(%q) = %d, %v", key, got, added)
		}
	}
}
