package nextstep

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
)

// Call is what a face knows of the refused call. Every field is optional and makes the step more exact.
type Call struct {
	Verb   string       // the command without "raftboard", or the tool
	Caller string       // the principal
	Mode   boardpb.Mode // of the key

	Namespaces []*boardpb.Namespace // of the board
}

// Step is what to do next. The fields of the refusal are its arguments.
type Step struct {
	Name string // programs read it as next_step

	refusal
	shell, http, tool string
}

type refusal struct {
	*boardpb.Result
	Call
}

// Of finds the step for any result but ok.
func Of(call Call, r *boardpb.Result) Step {
	s := Step{refusal: refusal{cmp.Or(r, &boardpb.Result{}), call}}
	word := strings.ToLower(strings.TrimPrefix(s.Outcome.String(), "OUTCOME_"))
	if s.Code != boardpb.Code_CODE_UNSPECIFIED {
		word = strings.ToLower(strings.TrimPrefix(s.Code.String(), "CODE_"))
	}
	for _, rule := range rules {
		if rule.after != "" && !hasWord(rule.after, word) || rule.when != nil && !rule.when(s.refusal) {
			continue
		}
		if s.Name == "" {
			s.Name, s.shell, s.http = rule.step, rule.shell, rule.http
		}
		if s.tool = rule.tool; s.tool != "" {
			break
		}
	}
	return s
}

func hasWord(list, word string) bool {
	return strings.Contains(list, word) && slices.Contains(strings.Fields(list), word)
}

// Shell words the step with commands and flags.
func (s Step) Shell() string {
	if strings.HasSuffix(s.Hint, "raftboard token create") { // nodes leave its argument out
		return s.Hint + " NAME"
	}
	return cmp.Or(s.fill(s.shell, Quote), s.Hint)
}

// HTTP words the step with routes, which are relative to the board.
func (s Step) HTTP() string {
	if s.http == "" {
		return Routes(s.Hint)
	}
	return s.fill(s.http, func(text string) string { return text })
}

// Tool words the step for a model. It ends with the tool to call.
func (s Step) Tool() string { return s.fill(s.tool, fence.Line) }

// placeholder is a constant: an argument in the wording of a rule.
var placeholder = regexp.MustCompile(`\{[a-z_]+\}`)

func (s Step) fill(wording string, escape func(string) string) string {
	return placeholder.ReplaceAllStringFunc(wording, func(name string) string { return escape(s.argument(name)) })
}

func (r refusal) argument(name string) string {
	switch name {
	case "{key}":
		return r.Key
	case "{id}": // of a phase or a file
		id, _, _ := strings.Cut(r.Key[strings.IndexByte(r.Key, ':')+1:], "@")
		return id
	case "{siblings}":
		return strings.TrimPrefix(path.Dir(r.Key)+"/*", "./")
	case "{one_level}":
		return strings.Split(r.Key, "/")[0] + "/*"
	case "{all_levels}":
		return strings.Split(r.Key, "/")[0] + "/**"
	case "{nested}":
		return r.Key + "*"
	case "{new_namespace}":
		return r.newNamespace()
	case "{missing}":
		return r.Missing[0]
	case "{field}":
		return r.Field
	case "{holder}":
		return r.Holder
	case "{holder_loop}":
		return r.HolderLoop
	case "{version}":
		return strconv.FormatUint(r.Version, 10)
	case "{generation}":
		return strconv.FormatUint(r.YourGeneration, 10)
	case "{next}":
		return strconv.FormatUint(r.Next, 10)
	case "{seconds}":
		return strconv.FormatInt(max(1, (r.RetryAfterMs+999)/1000), 10)
	case "{tool}":
		return r.Verb
	case "{overview}":
		return r.overview()
	}
	return name
}

// overview is the tool that shows what there is, in the part of the board that the refused tool works on.
func (c Call) overview() string {
	switch family, _, _ := strings.Cut(c.Verb, "_"); {
	case family == "mem", c.Verb == "shared_memory":
		return "mem_view on /shared_memory"
	case family == "phase", family == "msg":
		return family + "_read"
	case c.Verb == "bb_claim", c.Verb == "bb_finish":
		return "bb_claims"
	}
	return "bb_list"
}

// plainWord is a constant: a word that a POSIX shell takes as it is.
var plainWord = regexp.MustCompile(`^[\w@%+:,./-][\w@%+:,./=#-]*$`)

// Quote makes any text one word of a POSIX shell.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// HiddenPhase is the refusal for a reader who may not see the data of a phase yet.
func HiddenPhase(p *boardpb.Phase) *boardpb.Result {
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: "phase:" + p.GetId(), Holder: p.GetOwner(),
		Field: "in_progress", Message: "phase " + p.GetId() + " is in_progress, by " + p.GetOwner()}
	if p.GetStatus() == boardpb.PhaseStatus_PHASE_STATUS_PENDING {
		r.Field, r.Message = "pending", "phase "+p.GetId()+" is pending, and nobody has begun it"
	}
	return r
}
