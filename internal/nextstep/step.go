package nextstep

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
	"raftboard/internal/hint"
)

// Call is what an interface knows of the refused call. Every field is optional and makes the next
// step more exact.
type Call struct {
	Verb   string       // the command without "raftboard", or the tool
	Caller string       // the principal
	Mode   boardpb.Mode // of the key

	Namespaces []*boardpb.Namespace // of the board
}

// Step is what to do next. It has a template for each interface, which is filled in from the fields of the refusal.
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
		forThisWord := rule.after == "" || hasWord(rule.after, word)
		if !forThisWord || rule.when != nil && !rule.when(s.refusal) {
			continue
		}
		// The first matching rule decides the step. Later ones can only supply the sentence for a model, if that is still
		// missing.
		if s.Name == "" {
			s.Name, s.shell, s.http = rule.step, cmp.Or(rule.shell, rule.say), cmp.Or(rule.http, rule.say)
		}
		s.tool = rule.tool
		if s.tool != "" {
			break
		}
	}
	return s
}

func hasWord(list, word string) bool {
	return strings.Contains(list, word) && slices.Contains(strings.Fields(list), word)
}

// Shell words the step with commands, and returns the data behind that text if there is any. With the data, the
// command line adds its global flags.
func (s Step) Shell() (string, *boardpb.Wording) {
	if s.shell == "" {
		return s.Hint, hint.Behind(s.Hint, s.HintWording)
	}
	w := hint.Fill(s.shell, s.argument)
	return hint.Shell(w), w
}

// HTTP words the step with routes, which are relative to the board.
func (s Step) HTTP() string {
	if s.http == "" {
		return hint.HTTPFor(s.Hint, s.HintWording)
	}
	return hint.HTTP(hint.Fill(s.http, s.argument))
}

// Tool words the step for a model. It usually ends with the tool to call. wordTool says what the model calls each tool;
// if it is nil, the tools keep their names.
func (s Step) Tool(wordTool func(tool string) string) string {
	if wordTool == nil {
		wordTool = func(tool string) string { return tool }
	}
	return hint.Tools(hint.Fill(s.tool, func(name string) string { return fence.Line(s.argument(name)) }), func(tool string) string {
		if tool == "overview" {
			return s.overview(wordTool)
		}
		return wordTool(tool)
	})
}

func (r refusal) argument(name string) string {
	switch name {
	case "$key":
		return r.Key
	case "$id": // of a phase or a file
		id, _, _ := strings.Cut(r.Key[strings.IndexByte(r.Key, ':')+1:], "@")
		return id
	case "$siblings":
		return strings.TrimPrefix(path.Dir(r.Key)+"/*", "./")
	case "$one_level":
		return strings.Split(r.Key, "/")[0] + "/*"
	case "$all_levels":
		return strings.Split(r.Key, "/")[0] + "/**"
	case "$nested":
		return r.Key + "*"
	case "$new_namespace":
		return r.newNamespace()
	case "$missing":
		return r.Missing[0]
	case "$field":
		return r.Field
	case "$holder":
		return r.Holder
	case "$holder_loop":
		return r.HolderLoop
	case "$version":
		return strconv.FormatUint(r.Version, 10)
	case "$generation":
		return strconv.FormatUint(r.YourGeneration, 10)
	case "$next":
		return strconv.FormatUint(r.Next, 10)
	case "$seconds":
		return strconv.FormatInt(max(1, (r.RetryAfterMs+999)/1000), 10)
	case "$tool":
		return r.Verb
	}
	return name
}

// overview is the tool that shows what there is, in the part of the board that the refused tool works on.
func (c Call) overview(wordTool func(string) string) string {
	switch family, _, _ := strings.Cut(c.Verb, "_"); {
	case family == "mem", c.Verb == "shared_memory", c.Verb == "swarm_wait":
		return wordTool("mem_view") + " on /shared_memory"
	case family == "phase", family == "msg":
		return wordTool(family + "_read")
	case slices.Contains([]string{"bb_claim", "bb_finish", "bb_post", "bb_steer", "bb_lock"}, c.Verb):
		return wordTool("bb_claims")
	}
	return wordTool("bb_list")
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
