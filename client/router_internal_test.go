//go:build medium || long

package client

import (
	"slices"
	"testing"
	"time"
)

func TestASlowConnectionIsRacedAgainstSilentNodesOnlyOnceAllHaveFailed(t *testing.T) {
	t.Parallel()
	silentSince := func(ago time.Duration) *endpoint {
		ep := &endpoint{}
		ep.health.failures, ep.health.failedAt, ep.health.until = 5, time.Now().Add(-ago), time.Now().Add(time.Hour)
		return ep
	}
	// A time in the future stays recent however slowly the test runs.
	slow, rested, recent := silentSince(time.Minute), silentSince(retryWhenAllFailed), silentSince(-time.Hour)
	r := &router{all: []*endpoint{slow, rested, recent}}
	if got := r.healthyBesides(slow); !slices.Equal(got, []*endpoint{rested}) {
		t.Errorf("after all nodes failed, %d are tried; want only the one that has been left alone for long enough", len(got))
	}

	healthy := &endpoint{}
	r.all = append(r.all, healthy)
	if got := r.healthyBesides(slow); !slices.Equal(got, []*endpoint{healthy}) {
		t.Errorf("beside a healthy node, %d are tried; want only that one", len(got))
	}
}
