package boards

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// namespaceSetting is a number of a namespace that `board settings` changes without a schema file.
type namespaceSetting struct {
	name    string
	anyMode bool   // namespaces of every mode have it, and not only leased ones
	most    uint64 // the highest value allowed
	get     func(*boardpb.Namespace) uint64
	set     func(*boardpb.Namespace, uint64)
}

func namespaceSettings() []namespaceSetting {
	type ns = boardpb.Namespace
	return []namespaceSetting{
		{"keep_done", false, math.MaxUint32, func(s *ns) uint64 { return uint64(s.KeepDone) }, func(s *ns, n uint64) { s.KeepDone = uint32(n) }},
		{"keep_done_ms", false, math.MaxInt64, func(s *ns) uint64 { return uint64(s.KeepDoneMs) }, func(s *ns, n uint64) { s.KeepDoneMs = int64(n) }},
		{"keep_results", false, 1, func(s *ns) uint64 { return jsonform.FlagNumber(s.KeepResults) }, func(s *ns, n uint64) { s.KeepResults = n == 1 }},
		{"max_attempts", false, math.MaxUint32, func(s *ns) uint64 { return uint64(s.MaxAttempts) }, func(s *ns, n uint64) { s.MaxAttempts = uint32(n) }},
		{"lease_ms", false, math.MaxInt64, func(s *ns) uint64 { return uint64(s.LeaseMs) }, func(s *ns, n uint64) { s.LeaseMs = int64(n) }},
		{"keep_ms", true, math.MaxInt64, func(s *ns) uint64 { return uint64(s.GetKeepMs()) }, func(s *ns, n uint64) { s.KeepMs = new(int64(n)) }},
		{"max_value_bytes", true, math.MaxUint64, func(s *ns) uint64 { return s.MaxValueBytes }, func(s *ns, n uint64) { s.MaxValueBytes = n }},
	}
}

// changeNamespaces sets a number of some namespaces. The target is NAME for every leased namespace, or
// PATTERN:NAME for those that the pattern names. known is false if NAME is no setting of namespaces.
func changeNamespaces(con *cli.Console, s *boardpb.BoardSettings, target string, n uint64) (known bool, err error) {
	pattern, name, hasPattern := strings.Cut(target, ":")
	if !hasPattern {
		pattern, name = "**", target
	}
	all := namespaceSettings()
	i := slices.IndexFunc(all, func(q namespaceSetting) bool { return q.name == name })
	if name == "keep_ms" && !hasPattern { // it deletes data, so the user has to say which
		return true, exitcode.Usagef(hint.Local.Reword("give a pattern, such as 'findings/**:keep_ms=30d', or '**:keep_ms=30d' for all keys"),
			"keep_ms is a setting of namespaces")
	}
	if i < 0 || all[i].anyMode && !hasPattern { // without a pattern, max_value_bytes is the board's limit
		return false, nil
	}
	if n > all[i].most {
		return true, exitcode.Usagef(fmt.Sprintf("give at most %d", all[i].most), "%s=%d is too large", name, n)
	}
	changed := false
	for _, ns := range s.GetNamespaces() {
		if (all[i].anyMode || ns.GetMode() == boardpb.Mode_MODE_LEASED) && names(pattern, ns) {
			all[i].set(ns, n)
			changed = true
		}
	}
	if changed {
		return true, nil
	}
	kind := "leased namespace"
	if all[i].anyMode {
		kind = "namespace"
	}
	return true, exitcode.Usagef(con.Hint("{schema} lists the namespaces"), "%q names no %s of this board", target, kind)
}

// names tells whether a pattern selects a namespace: it equals the namespace's own pattern, or it ends with ** and covers that.
func names(pattern string, ns *boardpb.Namespace) bool {
	given, problem := state.ParsePattern(pattern)
	own, _ := state.ParsePattern(ns.GetPattern())
	isRecursive := problem == "" && strings.HasSuffix(pattern, "**")
	return pattern == ns.GetPattern() || isRecursive && given.Covers(own)
}

// declareNamespace applies a setting whose target is PATTERN:mode, PATTERN:writer or PATTERN:purpose. Setting the mode adds the
// namespace if the board lacks it. known is false for any other target.
func declareNamespace(s *boardpb.BoardSettings, target, value string) (known bool, err error) {
	pattern, name, _ := strings.Cut(target, ":")
	if name != "mode" && name != "writer" && name != "purpose" {
		return false, nil
	}
	i := slices.IndexFunc(s.Namespaces, func(ns *boardpb.Namespace) bool { return ns.GetPattern() == pattern })
	if i < 0 && name != "mode" {
		return true, exitcode.Usagef(fmt.Sprintf(hint.Local.Reword("put '%s:mode=MODE' before it"), pattern), "%q names no namespace of this board", target)
	}
	if i < 0 {
		i = len(s.Namespaces)
		s.Namespaces = append(s.Namespaces, &boardpb.Namespace{Pattern: pattern})
	}
	switch ns := s.Namespaces[i]; name {
	case "writer":
		ns.Writer = value
	case "purpose":
		ns.Purpose = value
	default:
		ns.Mode = boardpb.Mode(boardpb.Mode_value["MODE_"+strings.ToUpper(value)])
		if ns.Mode == boardpb.Mode_MODE_UNSPECIFIED {
			return true, exitcode.Usagef("give append, owned, leased, single, shared or once", "%q is no mode", value)
		}
	}
	return true, nil
}

// namespaceSettingLines lists the settings of namespaces that are on, as changeNamespaces takes them.
func namespaceSettingLines(s *boardpb.BoardSettings) (lines []string) {
	for _, ns := range s.GetNamespaces() {
		for _, q := range namespaceSettings() {
			if n := q.get(ns); n > 0 {
				lines = append(lines, fmt.Sprintf("%s:%s=%d", ns.GetPattern(), q.name, n))
			}
		}
	}
	return lines
}

// changedQueues returns a line of output for each queue setting in args that was given without a pattern. The line lists the queues that
// were changed. Such a setting looks as if it applied to the whole board, but each namespace stores its own.
func changedQueues(s *boardpb.BoardSettings, args []string) (lines string) {
	var queues []string
	for _, ns := range s.GetNamespaces() {
		if ns.GetMode() == boardpb.Mode_MODE_LEASED {
			queues = append(queues, ns.GetPattern())
		}
	}
	for _, arg := range args {
		name, _, _ := strings.Cut(arg, "=")
		if slices.ContainsFunc(namespaceSettings(), func(q namespaceSetting) bool { return q.name == name && !q.anyMode }) {
			lines += fmt.Sprintf("\n%s applies to %s, and not to a queue that is added later", name, strings.Join(queues, ", "))
		}
	}
	return lines
}

// noteUnchangedTwins warns if args change a setting of a namespace such as claims/*, and the board also has its twin for nested keys,
// claims/*/**. The twin keeps its own value of the setting.
func (a *app) noteUnchangedTwins(s *boardpb.BoardSettings, args []string) {
	for _, arg := range args {
		pattern, setting, _ := strings.Cut(arg, ":")
		name, _, _ := strings.Cut(setting, "=")
		isNumber := slices.ContainsFunc(namespaceSettings(), func(q namespaceSetting) bool { return q.name == name })
		hasTwin := slices.ContainsFunc(s.Namespaces, func(ns *boardpb.Namespace) bool { return ns.GetPattern() == pattern+"/**" })
		if isNumber && hasTwin {
			a.console.Warn(hint.Local.Reword("note: %s is one level, so nested keys keep their %s; '%s*:%s' changes both"), pattern, name, pattern, setting)
		}
	}
}

// warnOfRemovedNamespaces names the default namespaces that the board has dropped because a new one overlaps them.
func (a *app) warnOfRemovedNamespaces(ctx context.Context, sent *boardpb.BoardSettings) {
	now, err := a.remote.Describe(ctx)
	if err != nil { // the settings are changed, so an error would mislead
		return
	}
	for _, ns := range sent.Namespaces {
		if !slices.ContainsFunc(now.GetHead().GetSettings().GetNamespaces(), func(kept *boardpb.Namespace) bool { return kept.Pattern == ns.Pattern }) {
			a.console.Suggest("warning: the default namespace {word $pattern} was removed, because yours overlaps it; {schema} lists the keys that you can write", ns.Pattern)
		}
	}
}
