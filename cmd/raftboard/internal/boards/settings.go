package boards

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/jsonform"
)

func settingNames() string {
	var names []string
	for _, one := range jsonform.Limits() {
		names = append(names, one.Name)
	}
	return strings.Join(names, ", ")
}

// settingsText lists the numbers as changeSettings takes them.
func settingsText(s *boardpb.BoardSettings) string {
	var lines []string
	for _, one := range jsonform.Limits() {
		lines = append(lines, fmt.Sprintf("%s=%d", one.Name, one.Get(s)))
	}
	if words := jsonform.SurfaceWords(s.GetWithout()); len(words) > 0 {
		lines = append(lines, "without="+strings.Join(words, ","))
	}
	return strings.Join(append(lines, queueSettingLines(s)...), "\n")
}

// ChangeSettings takes NAME=NUMBER; 0 is the default.
func ChangeSettings(s *boardpb.BoardSettings, args []string) error {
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
		for _, one := range jsonform.Limits() {
			if one.Name == name {
				if known = true; n > one.Most {
					return exitcode.Usagef(fmt.Sprintf("%s=%d", name, one.Default), "%q is too large", arg)
				}
				one.Set(s, n)
			}
		}
		if !known {
			return exitcode.Usagef(settingNames(), "%q is no setting of a board", name)
		}
	}
	return nil
}

// surfaces reads the names of those that a board is without.
func surfaces(words []string) (out []boardpb.Surface, err error) {
	if out, err = jsonform.ParseSurfaces(words); err != nil {
		return nil, exitcode.Usagef("without=phases,files", "%v", err)
	}
	return out, nil
}

// queueSetting is a number of a leased namespace that `board settings` changes without a schema file.
type queueSetting struct {
	name string
	most uint64
	get  func(*boardpb.Namespace) uint64
	set  func(*boardpb.Namespace, uint64)
}

func queueSettings() []queueSetting {
	type ns = boardpb.Namespace
	return []queueSetting{
		{"keep_done", math.MaxUint32, func(s *ns) uint64 { return uint64(s.KeepDone) }, func(s *ns, n uint64) { s.KeepDone = uint32(n) }},
		{"keep_done_ms", math.MaxInt64, func(s *ns) uint64 { return uint64(s.KeepDoneMs) }, func(s *ns, n uint64) { s.KeepDoneMs = int64(n) }},
		{"keep_results", 1, func(s *ns) uint64 { return jsonform.FlagNumber(s.KeepResults) }, func(s *ns, n uint64) { s.KeepResults = n == 1 }},
		{"max_attempts", math.MaxUint32, func(s *ns) uint64 { return uint64(s.MaxAttempts) }, func(s *ns, n uint64) { s.MaxAttempts = uint32(n) }},
	}
}

// changeQueueSetting takes NAME for every leased namespace, or PATTERN:NAME for one. It tells whether
// the name is that of a queue setting.
func changeQueueSetting(s *boardpb.BoardSettings, target string, n uint64) (known bool, err error) {
	pattern, name, one := strings.Cut(target, ":")
	if !one {
		name = target
	}
	all := queueSettings()
	i := slices.IndexFunc(all, func(q queueSetting) bool { return q.name == name })
	if i < 0 {
		return false, nil
	}
	if n > all[i].most {
		return true, exitcode.Usagef(fmt.Sprintf("give at most %d", all[i].most), "%s=%d is too large", name, n)
	}
	changed := false
	for _, ns := range s.GetNamespaces() {
		if ns.GetMode() == boardpb.Mode_MODE_LEASED && (!one || ns.GetPattern() == pattern) {
			all[i].set(ns, n)
			changed = true
		}
	}
	if !changed {
		return true, exitcode.Usagef("raftboard schema lists the namespaces", "%q names no leased namespace of this board", target)
	}
	return true, nil
}

// queueSettingLines lists the queue settings that are on, as changeQueueSetting takes them.
func queueSettingLines(s *boardpb.BoardSettings) (lines []string) {
	for _, ns := range s.GetNamespaces() {
		for _, q := range queueSettings() {
			if n := q.get(ns); n > 0 {
				lines = append(lines, fmt.Sprintf("%s:%s=%d", ns.GetPattern(), q.name, n))
			}
		}
	}
	return lines
}
