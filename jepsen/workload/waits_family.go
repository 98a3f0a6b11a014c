package workload

import (
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/internal/terms"
)

// family stands for a parent item and the children that its job posts and waits for, in the workload "waits".
// Its value is the parent's number. That alone decides what the job does, which is therefore the same in every attempt.
type family int

// Parents take these kinds in turn. Even parents wait by a pattern and odd ones by keys, so familyKinds must be odd
// for each kind to get both.
const (
	allDone = iota
	oneParked
	oneCancelled
	racingItsTimeout // the children may or may not end in time
	oneMissing       // it also waits for an item that does not exist
	oneNeverClaimed  // it also waits for an item that nobody claims, until its timeout
	besideTheCrowd   // it also waits for the crowd, a great many items that nobody claims
	familyKinds
)

const (
	childrenPerParent = 3
	childrenWait      = "children"
)

func (f family) kind() int { return int(f) % familyKinds }

// children returns the items that the parent posts. The input of each is the status in which it is to end.
func (f family) children() (all []*boardpb.Item) {
	for i := range childrenPerParent {
		fate := terms.Done
		last := i == childrenPerParent-1
		switch {
		case last && f.kind() == oneParked:
			fate = terms.Parked
		case last && f.kind() == oneCancelled:
			fate = terms.Cancelled
		}
		all = append(all, &boardpb.Item{Key: fmt.Sprintf("children/%d-%d", f, i), Value: []byte(strconv.Quote(fate))})
	}
	return all
}

func (f family) wait() *boardpb.WaitFor {
	wait := &boardpb.WaitFor{Name: childrenWait, Partial: f.kind() != allDone}
	if f%2 == 0 {
		wait.Items = []string{fmt.Sprintf("children/%d-*", f)}
	} else {
		for _, child := range f.children() {
			wait.Items = append(wait.Items, child.Key)
		}
	}
	switch f.kind() {
	case racingItsTimeout:
		wait.TimeoutMs = proto.Int64(100)
	case oneMissing:
		wait.Items = append(wait.Items, "children/none")
	case oneNeverClaimed:
		wait.Items = append(wait.Items, "crowd/0")
		wait.TimeoutMs = proto.Int64(3000)
	case besideTheCrowd:
		wait.Items = append(wait.Items, crowdItems)
		wait.TimeoutMs = proto.Int64(1500)
	}
	return wait
}

// pageSize makes every answer take several pages.
func (f family) pageSize() uint32 {
	if f.kind() == besideTheCrowd {
		return 500
	}
	return childrenPerParent - 1
}

func sleepOf(name string) *boardpb.WaitFor {
	return &boardpb.WaitFor{Name: name, Sleep: true, TimeoutMs: proto.Int64(700)}
}
