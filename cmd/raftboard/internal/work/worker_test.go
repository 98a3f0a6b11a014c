package work

import (
	"os"
	"strings"
	"testing"

	"raftboard/internal/testing/needs"
)

// The test's context stands for a command's context whose goroutine has not seen the signal yet.
func TestAWorkerHasStoppedClaimingWhenItSaysThatItDrains(t *testing.T) {
	needs.Unix(t, "it sends itself a signal")
	said := make(chan string)
	claiming, aborted, stop := watchWorkerSignals(t.Context(), func(line string) { said <- line })
	defer stop()
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Signal(os.Interrupt)
	}
	if err != nil {
		t.Fatal(err)
	}
	if line := <-said; !strings.HasPrefix(line, "draining") || claiming.Err() == nil || aborted.Err() != nil {
		t.Errorf("after %q, claiming has ended with %v and the work with %v", line, claiming.Err(), aborted.Err())
	}
}
