package board

import (
	"reflect"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// operation describes one kind of command to the state machine. O is the command's protobuf message. The operation is named
// after the field of the oneof Command.op that holds O, which is called its "arm". Only role is required: a function that is
// left out counts as one that returns the zero value.
type operation[O any] struct {
	level   uint32          // the feature level that introduced it; 0 means 1
	role    role            // who may send it
	surface boardpb.Surface // the part of the API that it belongs to; a board without that part refuses it
	flags   flags

	usesLevel2 func(O) bool                              // tells whether the message sets a field that feature level 2 added
	usesLevel3 func(O) bool                              // the same for feature level 3
	usesLevel4 func(O) bool                              // for feature level 4
	usesLevel5 func(O) bool                              // for feature level 5
	usesLevel6 func(O) bool                              // for feature level 6
	usesLevel7 func(O) bool                              // and for feature level 7
	check      func(O) *boardpb.Result                   // refuses what is malformed whatever the state is
	checkWith  func(*boardpb.Command, O) *boardpb.Result // does the same after check, but also sees the command around O

	// The next six functions say what a message refers to. Like the usesLevel functions, they are also called with messages
	// that check refuses.
	key       func(O) string             // the key in the answer, so that an answer kept for retries need not store it
	keys      func(O) []string           // the keys whose overdue leases expire before the operation runs
	storedKey func(*state.Txn, O) string // one more such key, which has to be looked up in the state
	loops     func(O) []string           // the sessions, besides the caller's, that likewise expire first if overdue
	reach     func(O) Reach              // the keys that a credential must cover; without it, the whole board
	board     func(O) string             // the one board that an operation of the cluster is about

	audit  func(*state.Txn, O) *boardpb.AuditRecord         // starts its record in the audit of phases
	recall func(*state.Txn, *boardpb.Kept, *boardpb.Result) // completes the answer to a retry from what was kept

	// An operation sets apply, or manage if it belongs to the cluster. It sets neither if its function is in
	// a package that imports this one.
	apply  func(*state.Txn, O) *boardpb.Result
	manage func(*state.State, *boardpb.Command, O) *boardpb.Result

	// An operation that may take long, such as a fork or a restore, can run in the background as a "job" of the state machine.
	// jobName describes that job for people. If build is set, it builds the job's board in a scratch state.
	jobName func(O) string
	build   func(*state.State, *boardpb.Command, O) *boardpb.Result
}

type flags uint

const (
	says       flags = 1 << iota // it stores or deletes what an agent has written, so hooks see the texts of its message
	needsLoop                    // it makes or uses a lease, so it needs a loop (a client's session) as the holder
	onlyLooks                    // a closed board still answers it
	alsoKV                       // it needs the surface kv besides its own
	namesFile                    // its key is the path of a file
	runsAlone                    // in a txn it runs as a command of its own; see Alone
	recallsAll                   // recall alone completes the answer to a retry; the usual additions for each outcome are skipped
)

// descriptor is an operation whose message type is hidden, so that all fit in one list.
type descriptor struct {
	operation[any]
	message    reflect.Type
	arm        protoreflect.FieldDescriptor
	cluster    bool // the operation has a manage function, so it belongs to the cluster
	namesBoard bool // the operation has a board function
}

// newOp turns an operation into an entry of the list.
func newOp[O proto.Message](op operation[O]) *descriptor {
	if op.reach == nil {
		op.reach = func(O) Reach { return Reach{Whole: true} }
	}
	d := &descriptor{message: reflect.TypeFor[O](), cluster: op.manage != nil, namesBoard: op.board != nil, operation: operation[any]{
		level: max(op.level, 1), role: op.role, surface: op.surface, flags: op.flags, recall: op.recall,
		usesLevel2: untyped(op.usesLevel2), usesLevel3: untyped(op.usesLevel3), usesLevel4: untyped(op.usesLevel4),
		usesLevel5: untyped(op.usesLevel5), usesLevel6: untyped(op.usesLevel6), usesLevel7: untyped(op.usesLevel7),
		check: untyped(op.check), checkWith: untyped2(op.checkWith),
		key: untyped(op.key), keys: untyped(op.keys), storedKey: untyped2(op.storedKey), loops: untyped(op.loops),
		reach: untyped(op.reach), board: untyped(op.board), audit: untyped2(op.audit), apply: untyped2(op.apply),
		manage: untyped3(op.manage), jobName: untyped(op.jobName), build: untyped3(op.build)}}
	// Find the field of Command whose type is O.
	var message O
	arms := new(boardpb.Command).ProtoReflect().Descriptor().Fields()
	for i := range arms.Len() {
		if arms.Get(i).Message() == message.ProtoReflect().Descriptor() {
			d.arm = arms.Get(i)
		}
	}
	return d
}

// untyped makes f take its message as any, and turns a nil f into a function that returns the zero value. untyped2 and untyped3 are for
// functions with more arguments, but untyped3 does not allow for a nil f.
func untyped[O, R any](f func(O) R) func(any) R {
	if f == nil {
		return func(any) (none R) { return none }
	}
	return func(o any) R { return f(o.(O)) }
}

func untyped2[A, O, R any](f func(A, O) R) func(A, any) R {
	if f == nil {
		return func(A, any) (none R) { return none }
	}
	return func(a A, o any) R { return f(a, o.(O)) }
}

func untyped3[A, B, O, R any](f func(A, B, O) R) func(A, B, any) R {
	return func(a A, b B, o any) R { return f(a, b, o.(O)) }
}

func (d *descriptor) has(f flags) bool { return d.flags&f != 0 }

// checkFirst returns a check that runs rest, which may be nil, only if first accepts the message.
func checkFirst[O any](first, rest func(O) *boardpb.Result) func(O) *boardpb.Result {
	return func(o O) *boardpb.Result {
		if r := first(o); r != nil || rest == nil {
			return r
		}
		return rest(o)
	}
}

// operationOf returns the descriptor and the message of a Command's or a TxnOp's Op.
func operationOf(arm any) (*descriptor, any) { return finder(listFinder{}).byArm(arm) }

// descriptorOf finds an operation by its message.
func descriptorOf(o any) *descriptor { return finder(listFinder{}).byMessage(o) }

// finder searches the list of operations. Functions in the list use it too, which Go would reject as an
// initialization cycle if the calls did not go through an interface.
type finder interface {
	byArm(any) (*descriptor, any)
	byMessage(any) *descriptor
}

type listFinder struct{}

func (listFinder) byMessage(o any) *descriptor { return operations[reflect.TypeOf(o)] }

func (listFinder) byArm(arm any) (*descriptor, any) {
	switch o := arm.(type) { // each command asks many times, so the most frequent ones skip the lookup
	case nil:
		return noOp, (*boardpb.TxnOp)(nil)
	case *boardpb.Command_Set:
		return setOp, o.Set
	case *boardpb.TxnOp_Set:
		return setOp, o.Set
	case *boardpb.Command_Append:
		return appendOp, o.Append
	case *boardpb.Command_Claim:
		return claimOp, o.Claim
	case *boardpb.Command_Complete:
		return completeOp, o.Complete
	case *boardpb.Command_ClaimNext:
		return claimNextOp, o.ClaimNext
	case *boardpb.Command_WorkBatch:
		return workBatchOp, o.WorkBatch
	}
	o := reflect.ValueOf(arm).Elem().Field(0).Interface() // protobuf wraps each arm in a struct of one field
	return descriptorOf(o), o
}

// hasFlag tells whether the operation of a command has a flag.
func hasFlag(c *boardpb.Command, f flags) bool {
	op, _ := operationOf(c.GetOp())
	return op.has(f)
}

// eachOperation visits the members of a txn, or the operation of any other command.
func eachOperation(c *boardpb.Command, visit func(op *descriptor, o any)) {
	if c.GetTxn() == nil {
		visit(operationOf(c.GetOp()))
	}
	for _, member := range c.GetTxn().GetOps() {
		visit(operationOf(member.GetOp()))
	}
}

// RequiredLevel is the feature level that a command needs.
func RequiredLevel(c *boardpb.Command) uint32 {
	level := uint32(1)
	if c.GetUnderItem() != "" || c.GetWithReport() != nil || c.GetTakesAttachments() {
		level = state.Level4
	}
	if isLongAppend(c.GetTxn()) {
		level = state.Level5
	}
	if attemptinfo.AnyRisingCount(c.GetWithReport()) {
		level = state.Level6
	}
	if c.GetStripped() != nil || c.GetActor().GetJob() != nil || c.GetTrace() != nil || c.GetHooked().GetAllowsStepNames() {
		level = state.Level7
	}
	eachOperation(c, func(op *descriptor, o any) {
		level = max(level, op.level)
		if op.usesLevel2(o) {
			level = max(level, state.Level2)
		}
		if op.usesLevel3(o) {
			level = max(level, state.Level3)
		}
		if op.usesLevel4(o) {
			level = max(level, state.Level4)
		}
		if op.usesLevel5(o) {
			level = max(level, state.Level5)
		}
		if op.usesLevel6(o) {
			level = max(level, state.Level6)
		}
		if op.usesLevel7(o) {
			level = max(level, state.Level7)
		}
	})
	return level
}

// Run applies a command of a board. It returns nil if the operation's function is in another package.
func Run(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	op, o := operationOf(c.Op)
	return op.apply(x, o)
}

// Manage applies a command of the cluster.
func Manage(s *state.State, c *boardpb.Command) *boardpb.Result {
	op, o := operationOf(c.Op)
	return op.manage(s, c, o)
}
