package board

import (
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// checkLimits refuses a number of a board's settings above what it may be. 0 is the default of
// each.
func checkLimits(s *boardpb.BoardSettings) *boardpb.Result {
	if s.MaxChangeAgeMs < 0 {
		return bad("max_change_age_ms", "%d, which is below 0", s.MaxChangeAgeMs)
	}
	for _, limit := range []struct {
		name      string
		got, most uint64
	}{
		{"max_value_bytes", s.MaxValueBytes, state.MaxValueBytes},
		{"max_board_bytes", s.MaxBoardBytes, boardpb.WholeBudget},
		{"history_versions", uint64(s.HistoryVersions), state.MaxHistoryVersions},
		{"max_changes", s.MaxChanges, state.MaxChanges},
		{"max_notes", s.MaxNotes, state.MaxNotes},
		{"max_change_age_ms", uint64(s.MaxChangeAgeMs), state.MaxChangeAgeMs},
		{"max_tombstones", uint64(s.MaxTombstones), state.MaxTombstones},
		{"max_audit", uint64(s.MaxAudit), state.MaxAudit},
		{"conflict_names", uint64(s.ConflictNames), state.MaxConflictNames},
		{"lease_states", uint64(s.LeaseStates), state.MaxLeaseStates},
		{fieldFileBytes, s.GetMaxAttachmentBytes(), limits.MaxAttachmentBytes},
		{fieldItemBytes, s.GetMaxItemAttachmentBytes(), limits.MaxAttachmentBytes},
		{fieldBoardBytes, s.GetMaxBoardAttachmentBytes(), limits.MaxAttachmentBytes},
	} {
		if limit.got > limit.most {
			return bad(limit.name, "%d, at most %d", limit.got, limit.most)
		}
	}
	return firstBad(checkFileLimits(s), checkWithout(s))
}

// checkFileLimits does the same to the limits of shared files (SPEC SM-27).
func checkFileLimits(s *boardpb.BoardSettings) *boardpb.Result {
	f := s.GetFiles()
	for _, limit := range []struct {
		name string
		got  uint32
		most uint32
	}{
		{"max_files", f.GetMaxFiles(), state.MaxFiles},
		{"max_file_bytes", f.GetMaxFileBytes(), state.MaxFileBytes},
		{"max_file_lines", f.GetMaxFileLines(), state.MaxFileLines},
		{"max_files_bytes", f.GetMaxBytes(), state.MaxFilesBytes},
		{"file_writes", f.GetWrites(), state.MaxFileWrites},
		{"file_window_ms", f.GetWindowMs(), state.MaxFileWindowMs},
		{"max_file_wait_ms", f.GetMaxWaitMs(), state.MaxFileWaitMs},
	} {
		if limit.got > limit.most {
			return bad(limit.name, "%d, at most %d", limit.got, limit.most)
		}
	}
	for _, name := range f.GetMembers() {
		if why := state.CheckName(name); why != "" {
			return bad("members", "%+q: %s", clip(name), why)
		}
	}
	if n := len(f.GetMembers()); n > state.MaxMembers {
		return bad("members", "%d, at most %d", n, state.MaxMembers)
	}
	if l := state.FileLimitsOf(s); l.FileBytes > l.Bytes {
		return bad("max_file_bytes", "%d, and all files together may have %d", l.FileBytes, l.Bytes)
	}
	return nil
}
