package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/hint"
	"raftboard/internal/errors/mend"
	"raftboard/internal/errors/nextstep"
)

// This file rewrites the hints of refused keys, so that they name this package's functions and the command that adds a namespace.

// keyUse is the mode that a call expects of a key, and the command that writes such a key.
type keyUse struct{ mode, verb string }

// constant: the uses that the calls of this package make of a key.
var (
	asShared   = keyUse{"shared", "set"}
	asAppended = keyUse{"append", "append"}
	asItem     = keyUse{"leased", "post"}
)

// undeclaredKey returns the key or pattern that was refused for lack of a namespace, or "".
func undeclaredKey(err error) string {
	if refusal, ok := errors.AsType[*client.Error](err); ok && errors.Is(refusal, client.ErrUndeclaredNamespace) {
		return refusal.Result.Key
	}
	return ""
}

// explainUndeclared improves the hint of err in place, and returns err. If the board has refused key for lack of a namespace,
// the new hint has the command that adds one. An error about another key comes from the caller's function, and stays as it is.
func (b *Board) explainUndeclared(ctx context.Context, err error, key string, use keyUse) error {
	refusal, ok := errors.AsType[*client.Error](err)
	if ok && (key == "" || key == cmp.Or(refusal.Result.Key, refusal.Result.MalformedKey)) {
		b.explainMisfit(ctx, refusal.Result, use)
	}
	if !ok || key == "" || undeclaredKey(err) != key {
		return err
	}
	advice := hint.Shell(hint.New("{schema} shows the namespaces; an operator adds one with {board-settings $namespace}", key+":mode="+use.mode))
	if use == asItem && !strings.ContainsAny(key, "/*") {
		fix, _ := mend.Of(ctx, b.board, mend.Call{Verb: mend.PostTo, Key: key})
		advice = fmt.Sprintf("the items of a queue have keys below its name: post with typed.PostTo(ctx, board, %q, input), "+
			"and give Work and Results the pattern %q", key, key+"/**") + firstDeclare(fix)
	} else if !strings.Contains(key, "*") {
		described, _, _ := b.board.Describe(ctx, client.ReadOptions{}) // if this fails, the advice above stays
		if namespaces := described.GetHead().GetSettings().GetNamespaces(); len(namespaces) > 0 {
			advice, _ = nextstep.Of(nextstep.Call{Verb: use.verb, Namespaces: namespaces}, refusal.Result).Shell()
		}
	}
	refusal.Result.Hint, refusal.Result.HintWording = b.onThisBoard(advice), nil
	return err
}

// explainMisfit changes the hint of r if the key has the wrong mode or is malformed. The new hint names the function or the key
// to use instead.
func (b *Board) explainMisfit(ctx context.Context, r *boardpb.Result, use keyUse) {
	// In a refusal for the wrong mode, Field is the mode that the key has.
	writer := map[string]string{"shared": "typed.Mutate", "single": "typed.Mutate", "append": "typed.Append"}[r.Field]
	if r.Code == boardpb.Code_CODE_WRONG_MODE && writer != "" {
		r.Hint, r.HintWording = fmt.Sprintf("write %s with %s, or choose a key with another first segment", r.Key, writer), nil
	}
	key := r.MalformedKey
	escaped := strings.Contains(key, `\`)
	if r.Field != "key" || escaped || mend.Key(key) == key {
		return
	}
	// The key is written in the style of another store, such as user:1. mend.Of looks for a key that would work.
	if fix, found := mend.Of(ctx, b.board, mend.Call{Verb: mend.Verb(use.verb), Key: key, HasVersion: true}); found {
		r.Hint, r.HintWording = b.onThisBoard(fmt.Sprintf("%s, so use %q%s", r.Hint, fix.Key, firstDeclare(fix))), nil
	}
}

// firstDeclare returns the end of a hint that says which namespace to add first, or "" if the fix needs none.
func firstDeclare(fix mend.Fix) string {
	if fix.Pattern == "" {
		return ""
	}
	return hint.Shell(hint.New("; an operator first adds the namespace with {board-settings $namespace}", fix.Pattern+":mode="+fix.Mode))
}

// onThisBoard makes the commands in some advice name the board, unless it is the default one.
func (b *Board) onThisBoard(advice string) string {
	if b.board.Name() == "default" {
		return advice
	}
	return strings.ReplaceAll(advice, "raftboard ", "raftboard -b "+hint.Quote(b.board.Name())+" ")
}
