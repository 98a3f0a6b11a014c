package board

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operations on one whole board.
var (
	boardCreateOp = boardOp(operation[*boardpb.BoardCreate]{flags: recallsAll, recall: recallNewBoard, manage: BoardCreate,
		usesLevel2: func(o *boardpb.BoardCreate) bool { return setsRetention(o.GetSettings()) },
		usesLevel3: func(o *boardpb.BoardCreate) bool { return exceedsOldCap(o.GetSettings()) },
		usesLevel4: func(o *boardpb.BoardCreate) bool { return setsLevel4(o.GetSettings()) },
		usesLevel6: func(o *boardpb.BoardCreate) bool { return setsLevel6(o.GetSettings()) },
		usesLevel7: func(o *boardpb.BoardCreate) bool { return setsKeepMs(o.GetSettings()) },
		check:      func(o *boardpb.BoardCreate) *boardpb.Result { return checkSettings(o.Settings, false) }})
	boardSetOp = boardOp(operation[*boardpb.BoardSet]{flags: recallsAll, manage: BoardSet, build: buildIndexes,
		usesLevel2: func(o *boardpb.BoardSet) bool { return setsRetention(o.GetSettings()) },
		usesLevel3: func(o *boardpb.BoardSet) bool { return exceedsOldCap(o.GetSettings()) },
		usesLevel4: func(o *boardpb.BoardSet) bool { return setsLevel4(o.GetSettings()) },
		usesLevel6: func(o *boardpb.BoardSet) bool { return setsLevel6(o.GetSettings()) },
		usesLevel7: func(o *boardpb.BoardSet) bool { return setsKeepMs(o.GetSettings()) },
		check:      func(o *boardpb.BoardSet) *boardpb.Result { return checkSettings(o.Settings, true) },
		jobName:    func(o *boardpb.BoardSet) string { return "the change of the namespaces of board " + o.Name },
		recall: func(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
			if k.Outcome == boardpb.Outcome_OUTCOME_CONFLICT {
				r.YourVersion = x.Command().GetBoardSet().IfSettingsVersion
			}
		}})
	boardCompactOp = boardOp(operation[*boardpb.BoardCompact]{flags: recallsAll, manage: BoardCompact,
		jobName: func(o *boardpb.BoardCompact) string { return "the compaction of board " + o.Name },
		recall: func(_ *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
			if k.Outcome == boardpb.Outcome_OUTCOME_OK {
				r.OldestRev, r.Limit = r.Limit, 0
			}
		}})
	boardCloseOp  = boardOp(operation[*boardpb.BoardClose]{manage: BoardClose})
	boardDeleteOp = boardOp(operation[*boardpb.BoardDelete]{
		manage: func(s *state.State, _ *boardpb.Command, o *boardpb.BoardDelete) *boardpb.Result {
			return BoardDelete(s, o)
		}})
)

// boardOp describes what an operator does to the board that the message names.
func boardOp[O interface {
	proto.Message
	GetName() string
}](op operation[O]) *descriptor {
	op.role, op.board = operators, O.GetName
	op.check = checkFirst(func(o O) *boardpb.Result { return checkNamed("name", o.GetName()) }, op.check)
	return newOp(op)
}

func setsLevel4(s *boardpb.BoardSettings) bool {
	return s != nil && (s.KeepLogs != nil || cmp.Or(s.MaxAttachmentBytes, s.MaxItemAttachmentBytes, s.MaxBoardAttachmentBytes) != nil)
}

func setsLevel6(s *boardpb.BoardSettings) bool { return s != nil && s.MaxRounds != nil }

func setsRetention(s *boardpb.BoardSettings) bool {
	return slices.ContainsFunc(s.GetNamespaces(), func(ns *boardpb.Namespace) bool {
		return ns.GetKeepDone() != 0 || ns.GetKeepDoneMs() != 0 || ns.GetKeepResults()
	})
}

// BoardCreate makes a board (SPEC F-33). The event is the board's first.
func BoardCreate(s *state.State, c *boardpb.Command, o *boardpb.BoardCreate) *boardpb.Result {
	switch n := s.BoardCount(); {
	case s.BoardExists(o.Name):
		return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: "board " + o.Name}
	case n >= state.MaxBoards:
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARDS, Got: uint64(n), Limit: state.MaxBoards}
	}
	settings := withDefaults(s, o.Settings)
	if r := cmp.Or(eventsFit(s, o.Name, settings), overBudget(s.Cluster(), "", s.ShortageForBoard(settings))); r != nil {
		return r
	}
	makeBoard(s, o.Name, c.Entropy, settings)
	x := s.BeginTxn(o.Name, c)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_BOARD_CREATE, Surface: boardpb.Surface_SURFACE_BOARD})
	incarnation := x.Incarnation()
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Incarnation: incarnation, Rev: x.Commit()}
}

// withDefaults completes the settings of a new board with those of the feature level.
func withDefaults(s *state.State, given *boardpb.BoardSettings) *boardpb.BoardSettings {
	defaults := state.NewBoardSettings(s.Cluster().Level)
	if given == nil {
		return defaults
	}
	settings := proto.CloneOf(given)
	dropZeroKeepMs(settings)
	if len(settings.Namespaces) == 0 {
		settings.Namespaces = defaults.Namespaces
	}
	settings.MaxValueBytes = cmp.Or(settings.MaxValueBytes, defaults.MaxValueBytes)
	settings.MaxBoardBytes = cmp.Or(settings.MaxBoardBytes, defaults.MaxBoardBytes)
	settings.KeepLogs = cmp.Or(settings.KeepLogs, defaults.KeepLogs)
	return settings
}

// resetToDefaults gives a limit that changes to 0 the default of a new board. One that was 0 before stays as it is.
func resetToDefaults(s *state.State, settings, before *boardpb.BoardSettings) {
	defaults := state.NewBoardSettings(s.Cluster().Level)
	if before.MaxValueBytes != 0 {
		settings.MaxValueBytes = cmp.Or(settings.MaxValueBytes, defaults.MaxValueBytes)
	}
	if before.MaxBoardBytes != 0 {
		settings.MaxBoardBytes = cmp.Or(settings.MaxBoardBytes, defaults.MaxBoardBytes)
	}
}

func makeBoard(s *state.State, name string, entropy uint64, settings *boardpb.BoardSettings) {
	settings, schema, bad := s.Compile(settings)
	if bad != nil {
		panic("board: a table that Check passed does not compile: " + bad.Message)
	}
	s.CreateBoard(name, incarnationOf(entropy), settings, schema)
}

// eventsFit refuses settings by which the boards that are set to keep many events would keep more
// together than a node can be asked to hold (SPEC F-32). Boards that are left to the defaults always fit.
func eventsFit(s *state.State, name string, settings *boardpb.BoardSettings) *boardpb.Result {
	if !state.Hoards(settings) {
		return nil
	}
	changes, notes, _ := state.Retention(settings)
	room := s.EventRoom(name)
	if changes+notes <= room {
		return nil
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "max_changes", Got: changes + notes, Limit: room,
		Message: fmt.Sprintf("max_changes: with %d changes and %d notes the boards set above the default would keep more events than %d; %d are left",
			changes, notes, uint64(state.MaxEvents), room),
		Hint: "keep fewer here, or lower max_changes and max_notes of another board"}
}

func incarnationOf(entropy uint64) string { return fmt.Sprintf("b-%016x", entropy) }

// FirstUse makes the default board when a command first writes to it.
func FirstUse(s *state.State, c *boardpb.Command) {
	if c.Board == state.DefaultBoard && !s.BoardExists(c.Board) {
		makeBoard(s, c.Board, c.Entropy, withDefaults(s, nil))
	}
}

// BoardSet replaces a board's table and limits. A table under which stored keys would
// lose their namespace, or get another mode, is refused (SPEC NS-5, T-72).
func BoardSet(s *state.State, c *boardpb.Command, o *boardpb.BoardSet) *boardpb.Result {
	FirstUse(s, &boardpb.Command{Board: o.Name, Entropy: c.Entropy})
	if !s.BoardExists(o.Name) {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + o.Name}
	}
	x := s.BeginTxn(o.Name, c)
	if v := x.SettingsVersion(); o.IfSettingsVersion != 0 && o.IfSettingsVersion != v {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Key: "settings", YourVersion: o.IfSettingsVersion, Version: v}
	}
	if r := Open(x); r != nil {
		return r
	}
	if r := cmp.Or(eventsFit(s, o.Name, o.Settings), refuseOmittedKeepMs(x, o.Settings.GetNamespaces())); r != nil {
		return r
	}
	settings := proto.CloneOf(o.Settings)
	dropZeroKeepMs(settings)
	if len(settings.Namespaces) == 0 {
		settings.Namespaces = x.Settings().Namespaces
	}
	resetToDefaults(s, settings, x.Settings())
	settings.KeepLogs = cmp.Or(settings.KeepLogs, x.Settings().KeepLogs) // older clients do not know these
	settings.MaxAttachmentBytes = cmp.Or(settings.MaxAttachmentBytes, x.Settings().MaxAttachmentBytes)
	settings.MaxItemAttachmentBytes = cmp.Or(settings.MaxItemAttachmentBytes, x.Settings().MaxItemAttachmentBytes)
	settings.MaxBoardAttachmentBytes = cmp.Or(settings.MaxBoardAttachmentBytes, x.Settings().MaxBoardAttachmentBytes)
	settings.MaxRounds = cmp.Or(settings.MaxRounds, x.Settings().MaxRounds)
	schema, bad := state.CompileSchema(settings.Namespaces)
	if bad != nil {
		return bad
	}
	if r := refuseStrandedTrigger(x, settings, schema); r != nil {
		return r
	}
	if s.IsLarge(o.Name) && !x.KeepsIndexes(schema) {
		if r := buildAsJob(s, c, o.Name); r.Outcome != boardpb.Outcome_OUTCOME_OK {
			return r
		}
		x = s.BeginTxn(o.Name, c)
	}
	if r := refuseStranded(x, schema); r != nil {
		return r
	}
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_BOARD_SET, Surface: boardpb.Surface_SURFACE_BOARD, Version: x.SettingsVersion() + 1})
	version := x.SetSettings(settings, schema)
	refuseStrandedWaits(x)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Version: version, Rev: x.Commit()}
}

func refuseStranded(x *state.Txn, schema *state.Schema) *boardpb.Result {
	if key, n := x.Stranded(schema); n > 0 {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: key, Got: uint64(n), Field: fieldStored}
	}
	return nil
}

// buildIndexes is the part of BoardSet that looks at every key.
func buildIndexes(scratch *state.State, c *boardpb.Command, o *boardpb.BoardSet) *boardpb.Result {
	schema, _ := state.CompileSchema(o.Settings.Namespaces) // BoardSet has checked them
	x := scratch.BeginTxn(o.Name, c)
	if r := refuseStranded(x, schema); r != nil {
		return r
	}
	x.Reindex(schema)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// BoardCompact gives up history and events before a rev, and says so in the feed.
func BoardCompact(s *state.State, c *boardpb.Command, o *boardpb.BoardCompact) *boardpb.Result {
	if !s.BoardExists(o.Name) {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + o.Name}
	}
	x := s.BeginTxn(o.Name, c)
	if o.BeforeRev > x.Head()+1 {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "before_rev", Rev: x.Head(), Got: o.BeforeRev, Limit: x.Head() + 1,
			Message: fmt.Sprintf("before_rev: %d is above the head, %d", o.BeforeRev, x.Head())}
	}
	if compactsAtOnce(s) {
		x.CompactBefore(o.BeforeRev)
	} else if !x.CompactSome(o.BeforeRev) {
		if s.Job().GetCommand() == c { // nothing goes until it is the job
			x.Commit()
		}
		return runAsJob(s, c)
	}
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_COMPACTION, Surface: boardpb.Surface_SURFACE_BOARD, OldestRev: x.OldestRev()})
	oldest := x.OldestRev()
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Rev: x.Commit(), OldestRev: oldest}
}

// BoardClose ends a board (SPEC F-33). Time goes on in it: leases that were held expire.
// Closing it again changes nothing and answers the rev of the first.
func BoardClose(s *state.State, c *boardpb.Command, o *boardpb.BoardClose) *boardpb.Result {
	if !s.BoardExists(o.Name) {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + o.Name}
	}
	x := s.BeginTxn(o.Name, c)
	if closed := x.ClosedRev(); closed > 0 {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Rev: closed}
	}
	x.Close()
	x.ForgetGrants()
	endWaits(x, "", &boardpb.Result{Code: boardpb.Code_CODE_STOPPING, Field: x.BoardName(), Limit: x.ClosedRev()})
	CountIdle(x)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_BOARD_CLOSE, Surface: boardpb.Surface_SURFACE_BOARD})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Rev: x.Commit()}
}

// Open refuses what would change a closed board, or answers nil. A loop may still be
// closed: whoever worked here puts away what it had. Files may still be viewed, and records erased.
func Open(x *state.Txn) *boardpb.Result {
	if x.ClosedRev() == 0 || x.Command().GetErase() != nil {
		return nil
	}
	if closes(x.Command()) || looks(x.Command()) {
		return nil
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_STOPPING, Field: x.BoardName(), Limit: x.ClosedRev()}
}

// BoardDelete removes a board completely. "default" is then as before its first write.
func BoardDelete(s *state.State, o *boardpb.BoardDelete) *boardpb.Result {
	if !s.BoardExists(o.Name) {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "board " + o.Name}
	}
	s.DropBoard(o.Name)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}
