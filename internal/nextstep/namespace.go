package nextstep

import (
	"path"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// newNamespace is the argument of `board settings` that adds a namespace for the key of a refused write.
// It is "" for a read, or if the namespaces are not known.
func (r refusal) newNamespace() string {
	pattern, mode := r.NewNamespace(r.Result)
	if mode == "" {
		return ""
	}
	return pattern + ":mode=" + mode
}

// postsToName is true of a post that gives a queue's name, such as claims, instead of an item's key, such as claims/a.
func postsToName(r refusal) bool {
	return r.Verb == "post" && ofPlainKey(r) && !strings.Contains(r.Key, "/")
}

// NewNamespace chooses a new namespace that lets the call write the key that r has refused, or work on its pattern. It chooses a pattern
// that does not overlap the declared namespaces under the key's first segment. Both are "" for a read, or if the namespaces are not known.
func (c Call) NewNamespace(r *boardpb.Result) (pattern, mode string) {
	key := r.Key
	mode = map[string]string{"append": "append", "set": "shared", "mutate": "shared",
		"post": "leased", "claim": "leased", "run": "leased", "work": "leased"}[c.Verb]
	isKeyOrPattern := key != "" && !strings.ContainsAny(key, ": ") && !strings.HasPrefix(key, "/")
	if mode == "" || len(c.Namespaces) == 0 || !isKeyOrPattern {
		return "", ""
	}
	head, _, hasSlash := strings.Cut(key, "/")
	// below says that the namespace must cover the keys below head. A queue always needs that, or it could hold only one
	// item.
	below := hasSlash || c.Verb == "post" || c.Verb == "work"
	var related []*boardpb.Namespace
	for _, ns := range c.Namespaces {
		if strings.HasPrefix(ns.Pattern, head+"/") {
			related = append(related, ns)
		}
	}
	pattern = key
	switch {
	// The key is the name of a queue that exists. A namespace of that one key would hide the mistake.
	case below && !hasSlash && len(related) > 0:
		return "", ""
	case below && len(related) == 0:
		pattern = head + "/**"
	case below && len(related) == 1 && related[0].Pattern == head+"/*":
		pattern = head + "/*/**"
		if related[0].Writer == "" { // the nested keys then behave as the others do
			mode = strings.ToLower(strings.TrimPrefix(related[0].Mode.String(), "MODE_"))
		}
	// The key of a post is often made up for that one item, so the namespace must cover its whole queue.
	case c.Verb == "post" && hasSlash && !slices.ContainsFunc(related, mayReach(path.Dir(key))):
		pattern = path.Dir(key) + "/**"
	}
	return pattern, mode
}

// mayReach returns a test that is false only for a namespace that surely has no key below folder.
func mayReach(folder string) func(*boardpb.Namespace) bool {
	return func(ns *boardpb.Namespace) bool {
		fixed, _, _ := strings.Cut(ns.Pattern, "*")
		return strings.HasPrefix(fixed, folder+"/") || strings.HasPrefix(folder+"/", fixed)
	}
}
