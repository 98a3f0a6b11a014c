package backlog

import (
	"cmp"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
)

// resultToAwait reads the flags that go with post --result. It returns nil if the post does not wait.
func (a *app) resultToAwait(wanted bool, from fromFlags) (*resultFlags, error) {
	hasLimit, isList := a.g.Typed("wait"), from.path != ""
	switch {
	case wanted && isList:
		return nil, exitcode.Usagef(a.console.Hint("post the file without --result, and then run: {results $pattern --wait forever}", patternOfRows(from)),
			"--result waits for one item, and --from posts many")
	case !wanted && hasLimit && !isList:
		return nil, exitcode.Usagef("add --result to wait for the item's result, and to print it", "--wait needs --from FILE or --result")
	case !wanted:
		return nil, nil
	case hasLimit:
		// --result and --from share the flag --wait, whose value is stored in WaitForRoom.
		return &resultFlags{wait: from.post.WaitForRoom}, nil
	case a.g.Typed("timeout"): // whoever types it expects the command to end by then
		return &resultFlags{wait: a.g.Timeout}, nil
	}
	return &resultFlags{wait: cli.Forever}, nil
}

// patternOfRows covers the keys that a file's rows would get.
func patternOfRows(from fromFlags) string {
	fixed, _, _ := strings.Cut(cmp.Or(from.template, "claims/"), "{")
	if from.queue != "" {
		return from.queue + "/*"
	}
	return fixed[:strings.LastIndexByte(fixed, '/')+1] + "**"
}
