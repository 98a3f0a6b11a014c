package modeltext

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Instructions is what an MCP server says before any call. Some hosts show only its first line, and some repeat it
// in every tool, so it is short and leaves the rest to Prompt, which the tool bb_guide gives.
// With nil settings it assumes every feature. The agent's name may be empty. keys are the patterns to which its credential is limited.
func Instructions(board, name string, settings *boardpb.BoardSettings, keys ...string) string {
	b := layoutFor(settings, keys)
	uses := []string{"start with bb_guide"}
	var lines []string
	if name != "" {
		lines = append(lines, "You are "+name+".")
	}
	if b.has(boardpb.Surface_SURFACE_KV) {
		uses = append(uses, "find what they know with bb_search", "record what you learn with bb_append")
		lines = append(lines, "bb_view shows what others wrote.", citeRule)
	}
	if b.hasItems() {
		uses = append(uses, "take work with bb_claim and end it with bb_finish")
		plan := "Plan with bb_post and bb_steer."
		if !b.isLimited() {
			plan += " Call bb_lock before editing files."
		}
		lines = append(lines, `Take work: bb_claim {"next":"`+b.example(boardpb.Mode_MODE_LEASED, "PATTERN")+`","wait":30}`, plan)
	}
	if b.has(boardpb.Surface_SURFACE_TRANSCRIPT) && b.has(boardpb.Surface_SURFACE_KV) {
		lines = append(lines, `Ask agents, or "human", with bb_send.`)
	}
	if b.has(boardpb.Surface_SURFACE_FILE) {
		lines = append(lines, versionRule)
	}
	lines = append(lines, "Heed a last line of News. If a tool is not loaded, search for it by name.")
	return "Board " + board + " is shared with other agents: " + strings.Join(uses, "; ") + ".\n" + strings.Join(lines, "\n") + "\n" + limitRule(keys) + fenceRule
}
