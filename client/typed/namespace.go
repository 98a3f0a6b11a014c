package typed

import (
	"context"
	"errors"
	"strings"

	"raftboard/client"
	"raftboard/internal/errors/hint"
	"raftboard/internal/errors/nextstep"
)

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

// explainUndeclared returns err itself. If that refuses key for lack of a namespace, its hint now has the command that adds one.
// An error about another key comes from the caller's function, and stays as it is.
func (b *Board) explainUndeclared(ctx context.Context, err error, key string, use keyUse) error {
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || key == "" || undeclaredKey(err) != key {
		return err
	}
	advice := hint.Shell(hint.New("{schema} shows the namespaces; an operator adds one with {board-settings $namespace}", key+":mode="+use.mode))
	if !strings.Contains(key, "*") {
		described, _, _ := b.board.Describe(ctx, client.ReadOptions{}) // without it, the advice covers only this key
		if namespaces := described.GetHead().GetSettings().GetNamespaces(); len(namespaces) > 0 {
			advice, _ = nextstep.Of(nextstep.Call{Verb: use.verb, Namespaces: namespaces}, refusal.Result).Shell()
		}
	}
	refusal.Result.Hint, refusal.Result.HintWording = b.onThisBoard(advice), nil
	return err
}

// onThisBoard makes the commands in some advice name the board, unless it is the default one.
func (b *Board) onThisBoard(advice string) string {
	if b.board.Name() == "default" {
		return advice
	}
	return strings.ReplaceAll(advice, "raftboard ", "raftboard -b "+hint.Quote(b.board.Name())+" ")
}
