package client

import (
	"errors"
	"fmt"
	"time"

	"raftboard/internal/worker/diskname"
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
