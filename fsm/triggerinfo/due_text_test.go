package triggerinfo

import (
	"testing"
	"time"
)

func TestTextAgreesWithPackageTime(t *testing.T) {
	for i := range int64(60_000) { // each day until after 2100, which is no leap year
		ms, offset := i*86_399_123, []int64{0, 3600, -12_600, 20_700, 50_400}[(i+2)%5]
		if got, want := DueText(ms, offset), time.UnixMilli(ms).In(time.FixedZone("", int(offset))).Format(time.RFC3339); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}
