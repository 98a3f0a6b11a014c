package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/diskname"
	"raftboard/internal/worker/workerlimit"
)

// otherDiskDelay applies where the board cannot keep the item from its holder: outside a worker, and below feature level 6.
const otherDiskDelay = time.Minute

// otherDiskError is a refusal of the names of an item's own files, which a worker on another machine may be able to hold.
type otherDiskError struct {
	refusal error
	cause   *diskname.Error
}

func (e otherDiskError) Error() string {
	return fmt.Sprintf("%v, so the item is left to workers with another disk", e.cause)
}

func (e otherDiskError) Unwrap() error { return e.refusal }

// forOtherDisks marks such a refusal, and returns any other error as it is.
func forOtherDisks(err error) error {
	if cause, is := errors.AsType[*diskname.Error](err); is && !cause.InTheWay() {
		return otherDiskError{err, cause}
	}
	return err
}

func namesDiskLimit(cmd *boardpb.Command) bool {
	return slices.ContainsFunc(workerlimit.Releases(cmd), func(op *boardpb.Release) bool {
		return op.DiskLimit != boardpb.DiskLimit_DISK_LIMIT_UNSPECIFIED
	})
}

// submitDiskLimits sends such a command. Below feature level 6 it leaves the limits out, so the items are postponed.
func (b *Board) submitDiskLimits(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	ans, err := b.resubmit(ctx, cmd)
	if _, refused := refusal(ans.result); err != nil || !belowLevelOfField(refused) {
		return ans, err
	}
	plain := proto.CloneOf(cmd)
	for _, op := range workerlimit.Releases(plain) {
		op.DiskLimit = boardpb.DiskLimit_DISK_LIMIT_UNSPECIFIED
	}
	return b.submit(ctx, plain)
}
