package nextstep

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// newNamespace is the argument of `board settings` that adds a namespace for the key of a refused write, and
// overlaps none that begins with the same segment. It is "" for a read, or if the namespaces are not known.
func (r refusal) newNamespace() string {
	mode := map[string]string{"append": "append", "set": "shared", "post": "leased", "claim": "leased", "run": "leased"}[r.Verb]
	if mode == "" || len(r.Namespaces) == 0 || !ofPlainKey(r) {
		return ""
	}
	head, _, below := strings.Cut(r.Key, "/")
	var related []*boardpb.Namespace
	for _, ns := range r.Namespaces {
		if strings.HasPrefix(ns.Pattern, head+"/") {
			related = append(related, ns)
		}
	}
	pattern := r.Key
	switch {
	case below && len(related) == 0:
		pattern = head + "/**"
	case below && len(related) == 1 && related[0].Pattern == head+"/*":
		pattern = head + "/*/**"
		if related[0].Writer == "" { // the nested keys then behave as the others do
			mode = strings.ToLower(strings.TrimPrefix(related[0].Mode.String(), "MODE_"))
		}
	}
	return pattern + ":mode=" + mode
}
