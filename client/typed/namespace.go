package typed

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/internal/nextstep"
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
	if ok && (key == "" || key == refusal.Result.Key) {
		explainWrongMode(refusal.Result)
	}
	if !ok || key == "" || undeclaredKey(err) != key {
		return err
	}
	advice := hint.Shell(hint.New("{schema} shows the namespaces; an operator adds one with {board-settings $namespace}", key+":mode="+use.mode))
	if use == asItem && !strings.ContainsAny(key, "/*") {
		advice = fmt.Sprintf("the items of a queue have keys below its name: post with typed.PostTo(ctx, board, %q, input), "+
			"and give Work and Results the pattern %q", key, key+"/**") +
			hint.Shell(hint.New("; if {schema} lacks that queue, an operator adds it with {board-settings $namespace}", key+"/**:mode=leased"))
	} else if !strings.Contains(key, "*") {
		described, _, _ := b.board.Describe(ctx, client.ReadOptions{}) // if this fails, the advice above stays
		if namespaces := described.GetHead().GetSettings().GetNamespaces(); len(namespaces) > 0 {
			advice, _ = nextstep.Of(nextstep.Call{Verb: use.verb, Namespaces: namespaces}, refusal.Result).Shell()
		}
	}
	refusal.Result.Hint, refusal.Result.HintWording = b.onThisBoard(advice), nil
	return err
}

// explainWrongMode changes the hint of r if the key has the wrong mode. The new hint names the function to use instead.
func explainWrongMode(r *boardpb.Result) {
	// In a refusal for the wrong mode, Field is the mode that the key has.
	writer := map[string]string{"shared": "typed.Mutate", "single": "typed.Mutate", "append": "typed.Append"}[r.Field]
	if r.Code == boardpb.Code_CODE_WRONG_MODE && writer != "" {
		r.Hint, r.HintWording = fmt.Sprintf("write %s with %s, or choose a key with another first segment", r.Key, writer), nil
	}
}

// onThisBoard makes the commands in some advice name the board, unless it is the default one.
func (b *Board) onThisBoard(advice string) string {
	if b.board.Name() == "default" {
		return advice
	}
	return strings.ReplaceAll(advice, "raftboard ", "raftboard -b "+hint.Quote(b.board.Name())+" ")
}
