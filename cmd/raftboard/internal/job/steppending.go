package job

import (
	"errors"
	"os"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// KeepPending saves a step's result in a file while the step waits for the board. If an outage makes the worker stop the
// job, the worker sends that result to the board on the job's behalf. drop deletes the file.
func (d StepDir) KeepPending(lease *boardpb.LeaseRef, step *boardpb.StepValue) (drop func(), err error) {
	drop = func() {}
	if d == NoDir {
		return drop, ErrNoDirs
	}
	data, err := proto.Marshal(&boardpb.StoreSteps{Key: lease.Key, Generation: lease.Generation, Steps: []*boardpb.StepValue{step}})
	if err != nil {
		return drop, err
	}
	file, err := os.CreateTemp(d.path(pendingSteps), "")
	if err != nil {
		return drop, err
	}
	_, err = file.Write(data)
	return func() { _ = os.Remove(file.Name()) }, errors.Join(err, file.Close())
}

// Pending returns the results that the steps of an attempt have left unstored. It leaves out steps that ran side by
// side under one name, which must not be stored.
func (d StepDir) Pending(lease *boardpb.LeaseRef) (left []*boardpb.StoreSteps) {
	// The directory is missing until the first step runs.
	files, _ := os.ReadDir(d.path(pendingSteps))
	for _, file := range files {
		op := &boardpb.StoreSteps{}
		data, err := os.ReadFile(d.path(pendingSteps, file.Name()))
		if err != nil || proto.Unmarshal(data, op) != nil || len(op.Steps) != 1 {
			continue // the step was killed while it wrote, and runs again
		}
		isOwn := op.Key == lease.Key && op.Generation == lease.Generation
		calls := stepCall{eventFile: d.eventFileOf(lease, op.Steps[0].Name)}
		if isOwn && !calls.Shared() {
			left = append(left, op)
		}
	}
	return left
}
