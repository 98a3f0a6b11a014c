package firstgc

import (
	"runtime"
	"runtime/metrics"
	"testing"
)

func percent() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func collectUntilRestored(t *testing.T) {
	t.Helper()
	for collections := 0; percent() == startPercent; collections++ {
		if collections == 10_000 {
			t.Fatal("the delay does not end")
		}
		runtime.GC()
	}
}

func TestOnlyTheFirstCollectionIsDelayed(t *testing.T) {
	collectUntilRestored(t) // the delay of this process's own start
	usual := percent()
	if restore(77); percent() != usual {
		t.Errorf("a chosen percentage of %d became %d", usual, percent())
	}
	t.Setenv("GOGC", "50")
	if delay(); percent() != usual {
		t.Error("the user's GOGC was overruled")
	}
	t.Setenv("GOGC", "")
	if delay(); percent() != startPercent {
		t.Error("nothing is delayed")
	}
	if collectUntilRestored(t); percent() != usual {
		t.Errorf("after a collection the percentage is %d, want %d", percent(), usual)
	}
}
