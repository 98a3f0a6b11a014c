package nemesis

import (
	"context"
	"errors"
	"time"
)

// outageLasts is twice the time that the checkers allow for a failover, so that they can judge the second half.
const outageLasts = 30 * time.Second

// outage kills the first node, and restarts it after outageLasts. In the simulated network "regions", every majority
// needs a long-distance link meanwhile.
func outage(ctx context.Context, h *Hand, _ time.Duration) error {
	nodes := h.live()[:1]
	const mayHurtMajority = false
	free, ok := h.take(nodes, mayHurtMajority) // reserve the node against other faults
	if !ok {
		return nil
	}
	defer free()
	moved := h.watchLeader(ctx)
	f := h.begin("kill", "N7", nodes)
	err := each(nodes, h.kill)
	rest(ctx, outageLasts)
	witness := "" // the evidence that the fault took effect; without it, the run is invalid
	if h.silent(ctx, nodes) == len(nodes) {
		witness = join("it did not answer after "+outageLasts.String(), moved())
	}
	startErr := each(nodes, h.start)
	readyErr := h.ready(ctx, down*h.Timeout, nodes...) // a restart may take "down" election timeouts
	return h.end(f, witness, errors.Join(err, startErr, readyErr))
}
