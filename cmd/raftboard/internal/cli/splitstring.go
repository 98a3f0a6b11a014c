package cli

import (
	"slices"
	"strings"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/lazyregexp"
	"raftboard/transport/invite"
)

// constant: the beginning of a join or login string, and a word that may be a later piece of one.
var stringStart, stringPiece = lazyregexp.New(`rb(join|login)_([\w-]|$)`), lazyregexp.New(`[\w-]{12,}`)

// HideSplitString keeps a secret out of an error. A join or login string that was pasted without quotes may arrive
// split into several arguments, and invite.Redact cannot recognize the later pieces, which have no prefix. So this
// replaces an error that repeats such a piece. It replaces every error about the command line itself, which may quote
// any part of any argument.
func (con *Console) HideSplitString(args []string, err error) error {
	at := slices.IndexFunc(args, func(arg string) bool {
		return stringStart.MatchString(arg) && !slices.ContainsFunc(strings.Fields(arg), invite.Whole)
	})
	if err == nil || at < 0 {
		return err
	}
	line, advice := exitcode.Explain(err)
	// Only a piece with a capital letter counts, because a word in lower case is hardly part of a secret.
	repeated := func(piece string) bool {
		return piece != strings.ToLower(piece) && strings.Contains(invite.Redact(line+"\n"+advice), piece[len(piece)-10:])
	}
	// con.Command is nil if the command line itself was refused.
	if con.Command != nil && !slices.ContainsFunc(stringPiece.FindAllString(strings.Join(args[at:], " "), -1), repeated) {
		return err
	}
	return exitcode.Usagef(StringHint(args[at])+"; put all of it in quotes, or write - for STRING and paste it",
		"the %s string in this command line was split or cut short; it is a secret, so no argument is shown", stringStart.FindStringSubmatch(args[at])[1])
}
