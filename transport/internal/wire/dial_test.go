package wire

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestARaftDialGivesUpOnAVanishedAddressLongBeforeRaftWould(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dropsPackets := func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		began := time.Now()
		_, err := New(dropsPackets, nil, hclog.NewNullLogger()).DialRaft(ctx, "n2:8971")
		if took := time.Since(began); err == nil || took > peerDialWait {
			t.Errorf("the dial ended after %v with %v", took, err)
		}
	})
}
