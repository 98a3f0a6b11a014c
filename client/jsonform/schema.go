package jsonform

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
)

// Schema is the written form of a board's namespaces and limits, in JSON or YAML. Sizes and durations
// may have units.
type Schema struct {
	MaxValueBytes   units.Bytes       `json:"max_value_bytes" yaml:"max_value_bytes"`
	MaxBoardBytes   units.Bytes       `json:"max_board_bytes" yaml:"max_board_bytes"`
	HistoryVersions uint32            `json:"history_versions" yaml:"history_versions"`
	MaxChanges      uint64            `json:"max_changes" yaml:"max_changes"`
	MaxNotes        uint64            `json:"max_notes" yaml:"max_notes"`
	MaxChangeAgeMS  units.Millis      `json:"max_change_age_ms" yaml:"max_change_age_ms"`
	MaxTombstones   uint32            `json:"max_tombstones" yaml:"max_tombstones"`
	MaxAudit        uint32            `json:"max_audit" yaml:"max_audit"`
	ConflictNames   uint32            `json:"conflict_names" yaml:"conflict_names"`
	LeaseStates     uint32            `json:"lease_states" yaml:"lease_states"`
	Without         []string          `json:"without" yaml:"without"`
	MaxFiles        uint32            `json:"max_files" yaml:"max_files"`
	MaxFileBytes    units.Bytes       `json:"max_file_bytes" yaml:"max_file_bytes"`
	MaxFileLines    uint32            `json:"max_file_lines" yaml:"max_file_lines"`
	MaxFilesBytes   units.Bytes       `json:"max_files_bytes" yaml:"max_files_bytes"`
	FileWrites      uint32            `json:"file_writes" yaml:"file_writes"`
	FileWindowMS    units.Millis      `json:"file_window_ms" yaml:"file_window_ms"`
	MaxFileWaitMS   units.Millis      `json:"max_file_wait_ms" yaml:"max_file_wait_ms"`
	AnyFileRate     uint32            `json:"any_file_rate" yaml:"any_file_rate"` // 1 turns off the limit on how often members write files
	KeepLogs        *bool             `json:"keep_logs" yaml:"-" doc:"Store what jobs print. If it is absent, a new board does, and an existing one stays as it is."`
	Members         []string          `json:"members" yaml:"members"`
	Namespaces      []schemaNamespace `json:"namespaces" yaml:"namespaces"`

	MaxAttachmentBytes      *units.Bytes `json:"max_attachment_bytes" yaml:"max_attachment_bytes" doc:"Of one attached file. 0 is the default. If it is absent, it stays as it is."`
	MaxItemAttachmentBytes  *units.Bytes `json:"max_item_attachment_bytes" yaml:"max_item_attachment_bytes" doc:"Of the files of one version. 0 is the default. If it is absent, it stays as it is."`
	MaxBoardAttachmentBytes *units.Bytes `json:"max_board_attachment_bytes" yaml:"max_board_attachment_bytes" doc:"Of all different attached files. 0 is the default. If it is absent, it stays as it is."`

	MaxRounds *uint32 `json:"max_rounds" yaml:"max_rounds" doc:"Park an item when jobs send its result back more often than this, which is 8 by default. 0 is no limit. If it is absent, it stays as it is."`
}

type schemaNamespace struct {
	Pattern       string        `json:"pattern" yaml:"pattern"`
	Mode          string        `json:"mode" yaml:"mode" enum:"append owned leased single shared once"`
	Writer        string        `json:"writer" yaml:"writer"`
	Purpose       string        `json:"purpose" yaml:"purpose"`
	LeaseMS       units.Millis  `json:"lease_ms" yaml:"lease_ms"`
	MaxValueBytes units.Bytes   `json:"max_value_bytes" yaml:"max_value_bytes"`
	MaxAttempts   uint32        `json:"max_attempts" yaml:"max_attempts"`
	Unique        bool          `json:"unique" yaml:"unique"`
	OneLine       bool          `json:"one_line" yaml:"one_line"`
	KeepMS        *units.Millis `json:"keep_ms" yaml:"keep_ms" doc:"Remove each version at this age, and each item this long after it has finished, unless an unfinished item needs it. 0 is never. A namespace that has an age must state it, or 0."`
	KeepDone      uint32        `json:"keep_done" yaml:"keep_done"`
	KeepDoneMS    units.Millis  `json:"keep_done_ms" yaml:"keep_done_ms"`
	KeepResults   bool          `json:"keep_results" yaml:"keep_results"`
}

// Settings converts the schema. It checks only what the conversion needs, such as the names of modes. The board checks the rest.
func (f *Schema) Settings() (s *boardpb.BoardSettings, err error) {
	if max(uint64(f.MaxFileBytes), uint64(f.MaxFilesBytes), uint64(f.FileWindowMS), uint64(f.MaxFileWaitMS)) > math.MaxUint32 {
		return nil, errors.New("max_file_bytes, max_files_bytes, file_window_ms or max_file_wait_ms is below 0 or far too large")
	}
	files := &boardpb.FileSettings{MaxFiles: f.MaxFiles, MaxFileBytes: uint32(f.MaxFileBytes), MaxFileLines: f.MaxFileLines, MaxBytes: uint32(f.MaxFilesBytes),
		Writes: f.FileWrites, WindowMs: uint32(f.FileWindowMS), MaxWaitMs: uint32(f.MaxFileWaitMS), AnyRate: f.AnyFileRate == 1, Members: f.Members}
	s = &boardpb.BoardSettings{MaxValueBytes: uint64(f.MaxValueBytes), MaxBoardBytes: uint64(f.MaxBoardBytes),
		HistoryVersions: f.HistoryVersions, MaxChanges: f.MaxChanges, MaxNotes: f.MaxNotes, MaxChangeAgeMs: int64(f.MaxChangeAgeMS),
		MaxTombstones: f.MaxTombstones, MaxAudit: f.MaxAudit, ConflictNames: f.ConflictNames, LeaseStates: f.LeaseStates, Files: files, KeepLogs: f.KeepLogs,
		MaxRounds:               f.MaxRounds,
		MaxAttachmentBytes:      (*uint64)(f.MaxAttachmentBytes),
		MaxItemAttachmentBytes:  (*uint64)(f.MaxItemAttachmentBytes),
		MaxBoardAttachmentBytes: (*uint64)(f.MaxBoardAttachmentBytes)}
	if s.Without, err = ParseSurfaces(f.Without); err != nil {
		return nil, err
	}
	for i, ns := range f.Namespaces {
		mode, known := parseEnum[boardpb.Mode](boardpb.Mode_value, "MODE_", ns.Mode)
		if !known {
			return nil, fmt.Errorf("namespaces/%d/mode is %q, not one of append, owned, leased, single, shared, once", i, ns.Mode)
		}
		s.Namespaces = append(s.Namespaces, &boardpb.Namespace{Pattern: ns.Pattern, Mode: mode, Writer: ns.Writer,
			Purpose: ns.Purpose, LeaseMs: int64(ns.LeaseMS), MaxValueBytes: uint64(ns.MaxValueBytes),
			MaxAttempts: ns.MaxAttempts, Unique: ns.Unique, OneLine: ns.OneLine,
			KeepMs: (*int64)(ns.KeepMS), KeepDone: ns.KeepDone, KeepDoneMs: int64(ns.KeepDoneMS), KeepResults: ns.KeepResults})
	}
	return s, nil
}

// EverySurface lists the names of the surfaces: the optional parts of a board, which the setting "without" turns off.
func EverySurface() string {
	return strings.Join(slices.Sorted(maps.Values(boardpb.SurfaceNames())), ", ")
}

// ParseSurfaces reads the names of surfaces in the setting "without".
func ParseSurfaces(words []string) (out []boardpb.Surface, err error) {
	known := boardpb.SurfaceNames()
	for _, word := range words {
		found := false
		for surface, name := range known {
			if name == word {
				out = append(out, surface)
				found = true
				break
			}
		}
		if !found {
			return nil, fmt.Errorf("%q is none of %s", word, EverySurface())
		}
	}
	return out, nil
}

// SurfaceWords is the reverse of ParseSurfaces.
func SurfaceWords(all []boardpb.Surface) (words []string) {
	for _, surface := range all {
		words = append(words, boardpb.SurfaceNames()[surface])
	}
	return words
}
