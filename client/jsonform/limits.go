package jsonform

import (
	"cmp"
	"math"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// Limit is one number of a board's settings; 0 in the settings stands for its default.
type Limit struct {
	Name    string
	Default uint64
	Most    uint64 // the largest value that its field can hold; the server may allow less
	Get     func(*boardpb.BoardSettings) uint64
	Set     func(*boardpb.BoardSettings, uint64)
}

// Limits lists the numbers of a board in the order in which they are shown.
func Limits() []Limit {
	type s = boardpb.BoardSettings
	narrow := func(name string, byDefault uint64, at func(*s) *uint32) Limit {
		return Limit{name, byDefault, math.MaxUint32, func(b *s) uint64 { return uint64(*at(b)) }, func(b *s, n uint64) { *at(b) = uint32(n) }}
	}
	return []Limit{
		{"max_value_bytes", boardpb.DefaultValueBytes, math.MaxUint64, (*s).GetMaxValueBytes, func(b *s, n uint64) { b.MaxValueBytes = n }},
		{"max_board_bytes", boardpb.DefaultBoardBytes, math.MaxUint64, (*s).GetMaxBoardBytes, func(b *s, n uint64) { b.MaxBoardBytes = n }},
		narrow("history_versions", boardpb.DefaultHistoryVersions, func(b *s) *uint32 { return &b.HistoryVersions }),
		{"max_changes", boardpb.DefaultChanges, math.MaxUint64, (*s).GetMaxChanges, func(b *s, n uint64) { b.MaxChanges = n }},
		{"max_notes", boardpb.DefaultNotes, math.MaxUint64, (*s).GetMaxNotes, func(b *s, n uint64) { b.MaxNotes = n }},
		{"max_change_age_ms", boardpb.DefaultChangeAgeMs, math.MaxInt64,
			func(b *s) uint64 { return uint64(b.GetMaxChangeAgeMs()) }, func(b *s, n uint64) { b.MaxChangeAgeMs = int64(n) }},
		narrow("max_tombstones", boardpb.DefaultTombstones, func(b *s) *uint32 { return &b.MaxTombstones }),
		narrow("max_audit", boardpb.DefaultAudit, func(b *s) *uint32 { return &b.MaxAudit }),
		narrow("conflict_names", boardpb.DefaultConflictNames, func(b *s) *uint32 { return &b.ConflictNames }),
		narrow("lease_states", boardpb.DefaultLeaseStates, func(b *s) *uint32 { return &b.LeaseStates }),
		narrow("max_files", boardpb.DefaultFiles, func(b *s) *uint32 { return &filesOf(b).MaxFiles }),
		narrow("max_file_bytes", boardpb.DefaultFileBytes, func(b *s) *uint32 { return &filesOf(b).MaxFileBytes }),
		narrow("max_file_lines", boardpb.DefaultFileLines, func(b *s) *uint32 { return &filesOf(b).MaxFileLines }),
		narrow("max_files_bytes", boardpb.DefaultFilesBytes, func(b *s) *uint32 { return &filesOf(b).MaxBytes }),
		narrow("file_writes", boardpb.DefaultFileWrites, func(b *s) *uint32 { return &filesOf(b).Writes }),
		narrow("file_window_ms", boardpb.DefaultFileWindowMs, func(b *s) *uint32 { return &filesOf(b).WindowMs }),
		narrow("max_file_wait_ms", boardpb.DefaultFileWaitMs, func(b *s) *uint32 { return &filesOf(b).MaxWaitMs }),
		{"any_file_rate", 0, 1, func(b *s) uint64 { return FlagNumber(b.GetFiles().GetAnyRate()) }, func(b *s, n uint64) { filesOf(b).AnyRate = n == 1 }},
	}
}

// AttachmentLimits lists the limits of attachments. Unlike those of Limits, they stay absent from settings that do not name them.
func AttachmentLimits() []Limit {
	type s = boardpb.BoardSettings
	return []Limit{
		{"max_attachment_bytes", boardpb.DefaultAttachmentBytes, math.MaxUint64, (*s).GetMaxAttachmentBytes,
			func(b *s, n uint64) { b.MaxAttachmentBytes = &n }},
		{"max_item_attachment_bytes", boardpb.DefaultItemAttachmentBytes, math.MaxUint64, (*s).GetMaxItemAttachmentBytes,
			func(b *s, n uint64) { b.MaxItemAttachmentBytes = &n }},
		{"max_board_attachment_bytes", boardpb.DefaultBoardAttachmentBytes, math.MaxUint64, (*s).GetMaxBoardAttachmentBytes,
			func(b *s, n uint64) { b.MaxBoardAttachmentBytes = &n }},
	}
}

// OptionalLimits lists all limits that stay absent from settings that do not name them.
func OptionalLimits() []Limit {
	return append(AttachmentLimits(), Limit{"max_rounds", 0, math.MaxUint32, maxRounds,
		func(b *boardpb.BoardSettings, n uint64) { b.MaxRounds = new(uint32(n)) }})
}

// maxRounds fills in the default itself, because here 0 means no limit.
func maxRounds(s *boardpb.BoardSettings) uint64 {
	if s == nil || s.MaxRounds == nil {
		return boardpb.DefaultRounds
	}
	return uint64(*s.MaxRounds)
}

// filesOf returns the settings of a board's files, and creates them if there are none.
func filesOf(b *boardpb.BoardSettings) *boardpb.FileSettings {
	if b.Files == nil {
		b.Files = &boardpb.FileSettings{}
	}
	return b.Files
}

// FlagNumber is a switch as settings write it: 1 or 0.
func FlagNumber(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// EffectiveSettings fills in the limits that a board left to their defaults.
func EffectiveSettings(s *boardpb.BoardSettings) *boardpb.BoardSettings {
	out := &boardpb.BoardSettings{Namespaces: s.GetNamespaces(), Files: proto.CloneOf(s.GetFiles()), Without: s.GetWithout()}
	if s != nil {
		out.KeepLogs = s.KeepLogs
		out.MaxRounds = s.MaxRounds
		out.MaxAttachmentBytes = s.MaxAttachmentBytes
		out.MaxItemAttachmentBytes = s.MaxItemAttachmentBytes
		out.MaxBoardAttachmentBytes = s.MaxBoardAttachmentBytes
	}
	for _, one := range Limits() {
		one.Set(out, cmp.Or(one.Get(s), one.Default))
	}
	return out
}

func numbersObject(s *boardpb.BoardSettings) (o Object) {
	for _, one := range Limits() {
		o.Add(one.Name, one.Get(s))
	}
	for _, one := range AttachmentLimits() {
		o.AddSet(one.Name, one.Get(s))
	}
	if s != nil && s.MaxRounds != nil {
		o.Add("max_rounds", maxRounds(s))
	}
	return o
}
