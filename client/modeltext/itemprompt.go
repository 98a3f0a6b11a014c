package modeltext

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// ItemRules tells a model how to end the one item that it was started for.
const ItemRules = "You must end the item with bb_finish and its lease: action complete with your result as content, or action fail with the reason " +
	"if you could not do it. Your reply does not finish it. After that, stop: take no other item."

// ShareRules tells such a model how to build on what others know.
const ShareRules = "Before you start, call bb_search for what is already known. Before you finish, record what others should know with bb_append. " +
	`Give the refs that you relied on as cites, as in "cites":["key@version"].`

// itemIntro takes the board, the item and its lease.
const itemIntro = "Board %s. You were started for one work item, %s: bb_claim shows it, and you must end it with bb_finish.\nlease: %s\n" +
	"`bb_claim {}` gives its input, the results that it needs, and any note and earlier result. The lease is renewed for you."

// ItemInstructions replaces Prompt for an agent that a worker started for one item. Some hosts show only its first line.
// keys are the patterns to which its credential is limited.
func ItemInstructions(board, name, key, lease string, settings *boardpb.BoardSettings, keys ...string) string {
	if name != "" {
		name = " You are " + name + "."
	}
	b := layoutFor(settings, keys)
	others := "Others work beside you: lock files with bb_lock before you edit them. To ask an agent, or \"human\", use bb_send.\n"
	if b.isLimited() {
		others = limitRule(keys)
	}
	text := fmt.Sprintf(itemIntro, board, key, lease) + name + "\n" + ShareRules + "\n" + ItemRules + "\n" + others + fenceRule
	switch {
	case settings == nil:
		text += "bb_guide lists the board's keys and its plan.\n"
	case b.has(boardpb.Surface_SURFACE_KV):
		text += keyTable(b.settings.GetNamespaces(), MaxPrompt-len(text), "; bb_list shows the keys in use")
	}
	return text
}
