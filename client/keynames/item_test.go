package keynames

import (
	"testing"
	"time"
)

func TestNamesKeepTheirWidthAndOrderWhenTheClockStandsOrGoesBack(t *testing.T) {
	var names sequence
	previous := ""
	for _, ms := range []int64{1, 1, 31, 32, 1.8e12, 1.8e12, 1.7e12, 3e13} {
		first := names.reserve(time.UnixMilli(ms), 2000)
		for i := range 2000 {
			key := first.Keys("q")(i)
			if len(key) != 20 || key <= previous {
				t.Fatalf("%s follows %s", key, previous)
			}
			if parsed, _ := ParseItemName(key); parsed != first.Plus(i) {
				t.Fatalf("%s was read as %s", key, parsed)
			}
			previous = key
		}
	}
}
