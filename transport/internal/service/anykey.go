package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/node"
	"raftboard/transport/internal/anykey"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// Under dev --any-key, the first write to a key declares its namespace. Package anykey decides what to declare, and this file
// changes the board's settings.

// declareWithin bounds a change of the namespaces, for which a large board rebuilds its indexes.
const declareWithin = time.Minute

// Service.declaring is a semaphore that serves as a read-write lock, because a caller must be able to stop waiting for it. A
// command takes one unit to read the board's schema, and wholeSchema units to add a namespace. A new namespace is removed again if
// its command is refused, and the lock keeps other commands from relying on it meanwhile.
const wholeSchema = 1 << 30

// MayDeclare tells whether a command may use a namespace that is not declared yet. Such a command must go through Service.Apply,
// which declares it. MayDeclare never waits, and returns true while another command is declaring.
func (s *Service) MayDeclare(n *node.Node, c *boardpb.Command) bool {
	if s.AnyKey == nil {
		return false
	}
	if !s.declaring.TryAcquire(1) {
		return true
	}
	defer s.declaring.Release(1)
	b := n.View().Board(c.Board)
	missing := anykey.MissingFor(b, c)
	return len(missing.All()) > 0 || deletesUnwritten(b, c)
}

// deletesUnwritten tells whether c deletes a key whose namespace only a first write would declare.
func deletesUnwritten(b *state.Board, c *boardpb.Command) bool {
	return b != nil && anykey.PatternFor(b.Schema(), c.GetDelete().GetKey()) != ""
}

// proposeAnyKey declares the missing namespaces, and then proposes the command. It cannot try the command first, because the board
// would remember the refusal, and give it again to a repeat of the same command.
func (s *Service) proposeAnyKey(ctx context.Context, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	n := s.member.Node.Load()
	if n == nil {
		return s.member.NoMember(), nil
	}
	if c.Board == state.ClusterBoard { // such as the declaration itself
		return s.Propose(ctx, c)
	}
	if s.declaring.Acquire(ctx, 1) != nil {
		return stillDeclaring(), nil
	}
	b := n.View().Board(c.Board)
	s.declaring.Release(1)
	missing := anykey.MissingFor(b, c)
	if len(missing.All()) > 0 && fsm.Check(c) == nil && board.Permit(c) == nil && board.MayAct(n.View().Cluster(), c) == nil {
		if r, leader := s.declareAndPropose(ctx, n, c); r != nil {
			return r, leader
		}
	}
	r, leader := s.Propose(ctx, c)
	// A delete declares no namespace. To its caller, the key simply does not exist.
	if r.Code == boardpb.Code_CODE_UNDECLARED_NAMESPACE && deletesUnwritten(b, c) {
		r = proto.CloneOf(r)
		r.Code, r.Message, r.Hint, r.HintWording = boardpb.Code_CODE_NOT_FOUND, "", "", nil
		board.Explain(r)
	}
	return r, leader
}

// declareAndPropose returns nil if somebody else has declared everything meanwhile. Only the board can tell
// whether it accepts a command, so a namespace is declared first, and taken back if the command is refused.
func (s *Service) declareAndPropose(ctx context.Context, n *node.Node, c *boardpb.Command) (*boardpb.Result, *wirepb.Leader) {
	if s.declaring.Acquire(ctx, wholeSchema) != nil {
		return stillDeclaring(), nil
	}
	defer s.declaring.Release(wholeSchema)
	for {
		view, refused := s.View(ctx, n, node.Consistency{Kind: node.Linearizable})
		if refused != nil {
			return refused, nil
		}
		b := view.Board(c.Board)
		missing := anykey.MissingFor(b, c)
		added := missing.All()
		if len(added) == 0 || b.Closed() {
			return nil, nil
		}
		if len(b.Settings().Namespaces)+len(added) > state.MaxNamespaces {
			return tooManyNamespaces(b, added), nil
		}
		declared := s.addNamespaces(ctx, b, added, b.Head().SettingsVersion)
		if declared.Outcome == boardpb.Outcome_OUTCOME_CONFLICT { // an operator has changed the settings meanwhile
			continue
		}
		if declared.Outcome != boardpb.Outcome_OUTCOME_OK {
			return refusal.NotDone(fmt.Sprintf("the namespace %s could not be declared: %s", added[0].Pattern, declared.Message), declared.Hint), nil
		}
		r, leader := s.Propose(ctx, c)
		// If the command's result does not call for all added namespaces, take the others back. b still shows the old settings, so
		// adding only kept to them does that. It fails if an operator has changed the settings since. All added namespaces then stay,
		// because the operator may count on them.
		if kept := missing.Kept(r); len(kept) < len(added) {
			if takenBack := s.addNamespaces(ctx, b, kept, declared.Version); takenBack.Outcome == boardpb.Outcome_OUTCOME_OK {
				added = kept
			}
		}
		for _, ns := range added {
			s.AnyKey(c.Board, ns) // report each namespace that stays declared
		}
		return r, leader
	}
}

// addNamespaces gives the board the settings that b shows, with more namespaces. It goes on if the caller
// leaves, so that nothing is declared without the node knowing it.
func (s *Service) addNamespaces(ctx context.Context, b *state.Board, added []*boardpb.Namespace, ifVersion uint64) *boardpb.Result {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), declareWithin)
	defer cancel()
	settings := proto.CloneOf(b.Settings())
	settings.Namespaces = slices.Concat(settings.Namespaces, added)
	operator := &boardpb.Actor{Principal: auth.NodeOperator, Roles: []boardpb.Role{boardpb.Role_ROLE_OPERATOR}}
	change := &boardpb.BoardSet{Name: b.Name(), Settings: settings, IfSettingsVersion: ifVersion}
	return s.applyJob(ctx, operator, &boardpb.Command{Op: &boardpb.Command_BoardSet{BoardSet: change}}, nil).Result
}

func stillDeclaring() *boardpb.Result {
	return refusal.NotDone("the node is still declaring a namespace for another call", "repeat it")
}

func tooManyNamespaces(b *state.Board, added []*boardpb.Namespace) *boardpb.Result {
	have := len(b.Settings().Namespaces)
	r := refusal.New(boardpb.Code_CODE_LIMIT_NAMESPACES, fmt.Sprintf("%s cannot be declared: each new first segment of a key takes a namespace, "+
		"this call needs %d, and the board has %d of at most %d", added[0].Pattern, len(added), have, state.MaxNamespaces), "")
	r.Got, r.Limit = uint64(have+len(added)), state.MaxNamespaces
	return hint.Set(r, hint.New("let keys share a first segment, as user/1 and user/2 do; {schema} shows the namespaces, and {board-settings --remove PATTERN} removes one"))
}
