package work

import (
	"context"
	"fmt"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/job"
)

// holdOf has a command suspended while the lease of its item, or of an item of its batch, is in doubt.
func holdOf(warn func(string), leases ...*client.Lease) *job.Hold {
	name := "the lease of " + leases[0].Key()
	if len(leases) > 1 {
		name = fmt.Sprintf("the leases of %s and %d more", leases[0].Key(), len(leases)-1)
	}
	return &job.Hold{Name: name, Warn: warn,
		Deadline: func() time.Time { return deadlineOfCommand(leases) },
		Keep: func() (stop func()) {
			stops := make([]func(), len(leases))
			for i, lease := range leases {
				stops[i] = lease.KeepInDoubt()
			}
			return func() {
				for _, stop := range stops {
					stop()
				}
			}
		},
		GiveUp: func() error {
			for _, lease := range leases {
				lease.Expire()
			}
			return client.ErrLost
		}}
}

// deadlineOfCommand is the first deadline of the leases that have not ended. If all have, commandContext decides what becomes of
// the command. Until it has, a command that was suspended stays so, and one that runs can still be asked to stop.
func deadlineOfCommand(leases []*client.Lease) time.Time {
	var live, ended []time.Time
	for _, lease := range leases {
		if lease.Context().Err() == nil {
			live = append(live, lease.Deadline())
		} else {
			ended = append(ended, lease.Deadline())
		}
	}
	if len(live) > 0 {
		return slices.MinFunc(live, time.Time.Compare)
	}
	if slices.ContainsFunc(leases, func(lease *client.Lease) bool { return mayRunOn(context.Background(), lease) }) {
		return time.Now().Add(time.Hour)
	}
	return slices.MaxFunc(ended, time.Time.Compare)
}
