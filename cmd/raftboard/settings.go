package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// boardSetting is one number of a board's settings; 0 in the settings stands for its default.
type boardSetting struct {
	name      string
	byDefault uint64
	most      uint64 // that its field can hold; what the board takes is the server's to say
	get       func(*boardpb.BoardSettings) uint64
	set       func(*boardpb.BoardSettings, uint64)
}

func boardSettings() []boardSetting {
	type s = boardpb.BoardSettings
	narrow := func(name string, byDefault uint64, at func(*s) *uint32) boardSetting {
		return boardSetting{name, byDefault, math.MaxUint32, func(b *s) uint64 { return uint64(*at(b)) }, func(b *s, n uint64) { *at(b) = uint32(n) }}
	}
	return []boardSetting{
		{"max_value_bytes", state.DefaultValueBytes, math.MaxUint64, (*s).GetMaxValueBytes, func(b *s, n uint64) { b.MaxValueBytes = n }},
		{"max_board_bytes", state.DefaultBoardBytes, math.MaxUint64, (*s).GetMaxBoardBytes, func(b *s, n uint64) { b.MaxBoardBytes = n }},
		narrow("history_versions", state.DefaultHistoryVersions, func(b *s) *uint32 { return &b.HistoryVersions }),
		{"max_changes", state.DefaultChanges, math.MaxUint64, (*s).GetMaxChanges, func(b *s, n uint64) { b.MaxChanges = n }},
		{"max_notes", state.DefaultNotes, math.MaxUint64, (*s).GetMaxNotes, func(b *s, n uint64) { b.MaxNotes = n }},
		{"max_change_age_ms", state.DefaultChangeAgeMs, math.MaxInt64,
			func(b *s) uint64 { return uint64(b.GetMaxChangeAgeMs()) }, func(b *s, n uint64) { b.MaxChangeAgeMs = int64(n) }},
		narrow("max_tombstones", state.DefaultTombstones, func(b *s) *uint32 { return &b.MaxTombstones }),
		narrow("max_audit", state.DefaultAudit, func(b *s) *uint32 { return &b.MaxAudit }),
		narrow("conflict_names", state.DefaultConflictNames, func(b *s) *uint32 { return &b.ConflictNames }),
		narrow("lease_states", state.DefaultLeaseStates, func(b *s) *uint32 { return &b.LeaseStates }),
		narrow("max_files", state.DefaultFiles, func(b *s) *uint32 { return &filesOf(b).MaxFiles }),
		narrow("max_file_bytes", state.DefaultFileBytes, func(b *s) *uint32 { return &filesOf(b).MaxFileBytes }),
		narrow("max_file_lines", state.DefaultFileLines, func(b *s) *uint32 { return &filesOf(b).MaxFileLines }),
		narrow("max_files_bytes", state.DefaultFilesBytes, func(b *s) *uint32 { return &filesOf(b).MaxBytes }),
		narrow("file_writes", state.DefaultFileWrites, func(b *s) *uint32 { return &filesOf(b).Writes }),
		narrow("file_window_ms", state.DefaultFileWindowMs, func(b *s) *uint32 { return &filesOf(b).WindowMs }),
		narrow("max_file_wait_ms", state.DefaultFileWaitMs, func(b *s) *uint32 { return &filesOf(b).MaxWaitMs }),
		{"any_file_rate", 0, 1, func(b *s) uint64 { return flagNumber(b.GetFiles().GetAnyRate()) }, func(b *s, n uint64) { filesOf(b).AnyRate = n == 1 }},
	}
}

// filesOf are the settings of a board's files, made if there are none.
func filesOf(b *boardpb.BoardSettings) *boardpb.FileSettings {
	if b.Files == nil {
		b.Files = &boardpb.FileSettings{}
	}
	return b.Files
}

func flagNumber(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func settingNames() string {
	var names []string
	for _, one := range boardSettings() {
		names = append(names, one.name)
	}
	return strings.Join(names, ", ")
}

// effective fills in the limits that a board left to their defaults.
func effective(s *boardpb.BoardSettings) *boardpb.BoardSettings {
	out := &boardpb.BoardSettings{Namespaces: s.GetNamespaces(), Files: proto.CloneOf(s.GetFiles()), Without: s.GetWithout()}
	for _, one := range boardSettings() {
		one.set(out, cmp.Or(one.get(s), one.byDefault))
	}
	return out
}

// settingsText lists the numbers as changeSettings takes them.
func settingsText(s *boardpb.BoardSettings) string {
	var lines []string
	for _, one := range boardSettings() {
		lines = append(lines, fmt.Sprintf("%s=%d", one.name, one.get(s)))
	}
	if words := surfaceWords(s.GetWithout()); len(words) > 0 {
		lines = append(lines, "without="+strings.Join(words, ","))
	}
	return strings.Join(append(lines, queueSettingLines(s)...), "\n")
}

func numbersObject(s *boardpb.BoardSettings) (o render.Object) {
	for _, one := range boardSettings() {
		o.Add(one.name, one.get(s))
	}
	return o
}

// changeSettings takes NAME=NUMBER; 0 is the default.
func changeSettings(s *boardpb.BoardSettings, args []string) error {
	for _, arg := range args {
		name, value, is := strings.Cut(arg, "=")
		if name == "without" && is {
			var err error
			if s.Without, err = surfaces(strings.FieldsFunc(value, func(r rune) bool { return r == ',' })); err != nil {
				return err
			}
			continue
		}
		n, err := strconv.ParseUint(value, 10, 64)
		if !is || err != nil {
			return exitcode.Usagef("max_value_bytes=65536", "%q is not NAME=NUMBER", arg)
		}
		known, err := changeQueueSetting(s, name, n)
		if err != nil {
			return err
		}
		for _, one := range boardSettings() {
			if one.name == name {
				if known = true; n > one.most {
					return exitcode.Usagef(fmt.Sprintf("%s=%d", name, one.byDefault), "%q is too large", arg)
				}
				one.set(s, n)
			}
		}
		if !known {
			return exitcode.Usagef(settingNames(), "%q is no setting of a board", name)
		}
	}
	return nil
}

// everySurface names what a board can be without.
func everySurface() string {
	return strings.Join(slices.Sorted(maps.Values(board.SurfaceNames())), ", ")
}

// surfaces reads the names of those that a board is without.
func surfaces(words []string) (out []boardpb.Surface, err error) {
	known := board.SurfaceNames()
	for _, word := range words {
		found := false
		for surface, name := range known {
			if found = name == word; found {
				out = append(out, surface)
				break
			}
		}
		if !found {
			return nil, exitcode.Usagef("without=phases,files", "%q is none of %s", word, everySurface())
		}
	}
	return out, nil
}

func surfaceWords(all []boardpb.Surface) (words []string) {
	for _, surface := range all {
		words = append(words, board.SurfaceNames()[surface])
	}
	return words
}
