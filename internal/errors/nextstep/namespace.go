package nextstep

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// newNamespace is the argument of `board settings` that adds a namespace for the key of a refused write.
// It is "" for a read, or if the namespaces are not known.
func (r refusal) newNamespace() string {
	pattern, mode := NewNamespace(r.Verb, r.Key, r.Namespaces)
	if mode == "" || len(r.Namespaces) == 0 || !ofPlainKey(r) {
		return ""
	}
	return pattern + ":mode=" + mode
}

// postsToName is true of a post that gives a queue's name, such as claims, instead of an item's key, such as claims/a.
func postsToName(r refusal) bool {
	return r.Verb == "post" && ofPlainKey(r) && !strings.Contains(r.Key, "/")
}

// NewNamespace chooses a new namespace that lets a command write a key. It chooses a pattern that does not overlap the
// declared namespaces under the key's first segment. The mode is "" for a read.
func NewNamespace(verb, key string, declared []*boardpb.Namespace) (pattern, mode string) {
	mode = map[string]string{"append": "append", "set": "shared", "mutate": "shared", "post": "leased", "claim": "leased", "run": "leased"}[verb]
	if mode == "" {
		return "", ""
	}
	head, _, hasSlash := strings.Cut(key, "/")
	// below says that the namespace must cover the keys below head. A post always needs that, or its queue could hold only one
	// item.
	below := hasSlash || verb == "post"
	var related []*boardpb.Namespace
	for _, ns := range declared {
		if strings.HasPrefix(ns.Pattern, head+"/") {
			related = append(related, ns)
		}
	}
	pattern = key
	switch {
	case below && len(related) == 0:
		pattern = head + "/**"
	case below && len(related) == 1 && related[0].Pattern == head+"/*":
		pattern = head + "/*/**"
		if related[0].Writer == "" { // the nested keys then behave as the others do
			mode = strings.ToLower(strings.TrimPrefix(related[0].Mode.String(), "MODE_"))
		}
	}
	return pattern, mode
}
