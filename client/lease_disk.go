package client

import (
	"errors"
	"fmt"
	"time"

	"raftboard/client/worker/workpath"
)

// otherDiskDelay is how long an item is postponed if this disk cannot hold the names of its files. It applies only where the board
// cannot pass the item to other workers instead, because the lease's holder is no worker.
const otherDiskDelay = time.Minute

// otherDiskError says that this disk cannot hold the names of an item's files, as with Makefile and makefile on a Mac.
// A worker on another machine may be able to.
type otherDiskError struct {
	refusal error
	cause   *workpath.NameError
}

func (e otherDiskError) Error() string {
	return fmt.Sprintf("%v, so the item is left to workers with another disk", e.cause)
}

func (e otherDiskError) Unwrap() error { return e.refusal }

// forOtherDisks wraps err in an otherDiskError if it says that this disk cannot hold the names. It returns any other error as it is,
// including one about an existing file that is in the way.
func forOtherDisks(err error) error {
	if cause, is := errors.AsType[*workpath.NameError](err); is && !cause.InTheWay() {
		return otherDiskError{err, cause}
	}
	return err
}
