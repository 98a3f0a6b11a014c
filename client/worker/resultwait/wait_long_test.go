//go:build long

package resultwait_test

import (
	"fmt"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func TestAThousandCallersWaitBesideAHundredThousandItems(t *testing.T) {
	run(t, 1, func(r *rig) {
		items := make([]*boardpb.Item, 100_000)
		for i := range items {
			items[i] = &boardpb.Item{Key: fmt.Sprint("claims/other-", i), Value: []byte("1")}
		}
		r.must(r.board.PostAll(r.Context(), items, client.PostAllOptions{}))
		r.serveFarCallers(1000)
	})
}
