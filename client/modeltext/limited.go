package modeltext

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client/keynames"
	boardpb "raftboard/fsm/pb"
)

// A credential may be limited to some keys. A model that has one is told which, and is offered nothing that would be refused.

// layoutFor is the board as a credential for some keys can use it. With no keys, it is the whole board.
func layoutFor(settings *boardpb.BoardSettings, keys []string) layout {
	if len(keys) == 0 {
		return layout{settings: settings}
	}
	reached := &boardpb.BoardSettings{Without: slices.Concat(settings.GetWithout(),
		[]boardpb.Surface{boardpb.Surface_SURFACE_TRANSCRIPT, boardpb.Surface_SURFACE_FILE, boardpb.Surface_SURFACE_PHASE})}
	for _, ns := range settings.GetNamespaces() {
		beforeOwner, _, _ := strings.Cut(ns.Pattern, "*")
		for _, pattern := range keynames.Within(ns.Pattern, keys) {
			part := proto.CloneOf(ns)
			part.Pattern = pattern
			// The pattern now names the owner, so the model must not put its name in place of a star.
			if ns.Mode == boardpb.Mode_MODE_OWNED && !strings.HasPrefix(pattern, beforeOwner+"*") {
				part.Mode = boardpb.Mode_MODE_APPEND
			}
			reached.Namespaces = append(reached.Namespaces, part)
		}
	}
	return layout{settings: reached, keys: keys}
}

func (b layout) isLimited() bool { return len(b.keys) > 0 }

// limitRule is the line that says what a credential for some keys can use. It is "" without keys.
func limitRule(keys []string) string {
	if len(keys) == 0 {
		return ""
	}
	return "Your token reaches only " + somePatterns(keys) + ", and no messages, locks, shared files, phases or traces.\n"
}

// somePatterns names as many patterns as leave room for the rest of a prompt.
func somePatterns(keys []string) string {
	const room = 320
	named := keys
	for len(named) > 1 && len(strings.Join(named, ", ")) > room {
		named = named[:len(named)-1]
	}
	if more := len(keys) - len(named); more > 0 {
		return fmt.Sprintf("%s and %d more patterns", strings.Join(named, ", "), more)
	}
	return strings.Join(named, ", ")
}
