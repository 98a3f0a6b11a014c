package boards

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/units"
)

func allLimits() []jsonform.Limit { return append(jsonform.Limits(), jsonform.OptionalLimits()...) }

func settingNames() string {
	var names []string
	for _, one := range allLimits() {
		names = append(names, one.Name)
	}
	return strings.Join(names, ", ")
}

// settingsText lists the numbers as changeSettings takes them.
func settingsText(s *boardpb.BoardSettings) string {
	var lines []string
	for _, one := range allLimits() {
		lines = append(lines, fmt.Sprintf("%s=%d", one.Name, cmp.Or(one.Get(s), one.Default)))
	}
	if s.KeepLogs != nil {
		lines = append(lines, fmt.Sprintf("keep_logs=%d", jsonform.FlagNumber(*s.KeepLogs)))
	}
	if words := jsonform.SurfaceWords(s.GetWithout()); len(words) > 0 {
		lines = append(lines, "without="+strings.Join(words, ","))
	}
	return strings.Join(append(lines, namespaceSettingLines(s)...), "\n")
}

// ChangeSettings applies arguments of the form NAME=VALUE to s. A size or a duration may have a unit, and 0
// restores the default.
func ChangeSettings(con *cli.Console, s *boardpb.BoardSettings, args []string) error {
	for _, arg := range args {
		if err := applySetting(con, s, arg); err != nil {
			return err
		}
	}
	return nil
}

// applySetting applies one argument of ChangeSettings.
func applySetting(con *cli.Console, s *boardpb.BoardSettings, arg string) error {
	name, value, hasValue := strings.Cut(arg, "=")
	if name == "without" && hasValue {
		var err error
		s.Without, err = surfaces(strings.FieldsFunc(value, func(r rune) bool { return r == ',' }))
		return err
	}
	if name == "keep_logs" {
		keep, err := strconv.ParseBool(value)
		if err != nil {
			return exitcode.Usagef("keep_logs=1 stores what jobs print, and keep_logs=0 does not", "%q is neither 1 nor 0", value)
		}
		s.KeepLogs = &keep
		return nil
	}
	if !hasValue && strings.Contains(arg, "*") && !strings.Contains(arg, ":") {
		return exitcode.Usagef("to add it as a namespace, give "+hint.Quote(arg+":mode=shared"), "%q is a pattern without a setting", arg)
	}
	if !hasValue {
		return exitcode.Usagef("max_value_bytes=1MiB", "%q is not NAME=NUMBER", arg)
	}
	// declareNamespace handles PATTERN:mode, PATTERN:writer and PATTERN:purpose.
	if handled, err := declareNamespace(s, name, value); err != nil || handled {
		return err
	}
	// All other settings are numbers, either of namespaces or of the board.
	n, err := parseSetting(name, value)
	if err != nil {
		return exitcode.Usagef("max_value_bytes=1MiB keep_done_ms=24h keep_done=1000", "%q is not NAME=NUMBER: %v", arg, err)
	}
	known, err := changeNamespaces(con, s, name, n)
	if err != nil {
		return err
	}
	for _, one := range allLimits() {
		if one.Name == name {
			known = true
			if n > one.Most {
				return exitcode.Usagef(fmt.Sprintf("%s=%d", name, one.Default), "%q is too large", arg)
			}
			one.Set(s, n)
		}
	}
	if !known {
		return exitcode.Usagef(settingNames(), "%q is no setting of a board", name)
	}
	return nil
}

// parseSetting reads the value of a setting. Its name says which units it takes.
func parseSetting(name, value string) (uint64, error) {
	switch {
	case strings.HasSuffix(name, "_bytes"):
		return units.ParseSize(value)
	case strings.HasSuffix(name, "_ms"):
		return units.ParseMillis(value)
	}
	n, err := strconv.ParseUint(value, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a whole number", value)
	}
	return n, nil
}

// surfaces parses the features that without= turns off on a board, such as phases and files.
func surfaces(words []string) (out []boardpb.Surface, err error) {
	if out, err = jsonform.ParseSurfaces(words); err != nil {
		return nil, exitcode.Usagef("without=phases,files", "%v", err)
	}
	return out, nil
}
