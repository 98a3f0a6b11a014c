package notready

import (
	"errors"
	"fmt"
)

// Kind is what a node waits for.
type Kind int

// The enum NodeCondition in transport/pb has the same kinds, and explains them.
const (
	OutOfService Kind = iota
	AwaitsLeader
	CatchingUp
	BehindLeader
	ReceivingSnapshot
	Replaying
	LostWrites
)

type reason struct {
	error
	kind Kind
}

// Errorf makes a reason of this kind.
func (k Kind) Errorf(format string, args ...any) error { return reason{fmt.Errorf(format, args...), k} }

// KindOf is OutOfService for an error that Errorf did not make.
func KindOf(err error) Kind {
	r, _ := errors.AsType[reason](err)
	return r.kind
}
