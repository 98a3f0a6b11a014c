package mend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/nextstep"
	"raftboard/internal/keys/keyset"
)

// Patience is the time limit that a caller should put on the context of Of, because a correction is not worth a long wait.
const Patience = 3 * time.Second

// A Verb is what a call does with its key.
type Verb string

// The verbs. Those that write a key have the names of their commands.
const (
	Set    Verb = "set"
	Append Verb = "append"
	Post   Verb = "post"
	Delete Verb = "delete"
	PostTo Verb = "post to" // the key is a queue's name
	Get    Verb = "get"
	List   Verb = "list"  // any read of a pattern of keys
	Queue  Verb = "queue" // any call on a pattern of items
)

// A Call is what a user tried.
type Call struct {
	Verb       Verb
	Key        string // or pattern
	HasVersion bool   // the user gave the version that the key must have
}

// A Fix is the call to make instead.
type Fix struct {
	Call
	Pattern, Mode string // of the namespace to add first, if any
	Version       uint64 // the version that the corrected write must expect, unless it is 0
	Notes         []string
}

// Applies tells whether a refusal is of a kind that a corrected call can avoid.
func Applies(r *boardpb.Result) bool {
	switch r.GetCode() {
	case boardpb.Code_CODE_BAD_REQUEST, boardpb.Code_CODE_BAD_ENCODING, boardpb.Code_CODE_BAD_KEY,
		boardpb.Code_CODE_UNDECLARED_NAMESPACE, boardpb.Code_CODE_WRONG_MODE:
		return true
	default:
		// This is the conflict of a write that gave no version, although the key exists.
		return r.GetOutcome() == boardpb.Outcome_OUTCOME_CONFLICT && r.YourVersion == 0 && r.Field == ""
	}
}

// Of corrects a call. It returns false if it sees an obstacle that it cannot clear. If the board is nil or does not
// answer, it corrects only the form of the key.
func Of(ctx context.Context, b *client.Board, call Call) (Fix, bool) {
	var spaces namespaces
	if b != nil {
		described, _, _ := b.Describe(ctx, client.ReadOptions{})
		spaces = described.GetHead().GetSettings().GetNamespaces()
	}
	f := Fix{Call: call}
	f.reshape(spaces)
	writesOneKey := slices.Contains([]Verb{Set, Append, Post, PostTo}, f.Verb)
	if f.Key == "" || writesOneKey && strings.ContainsAny(f.Key, "*@") {
		return f, false
	}
	if len(spaces) == 0 || f.isPattern() && spaces.mayHaveBelow(f.Key) {
		return f, true
	}
	// Only a read tells whether a namespace is needed, because a node may add them as they are used.
	got, _, err := b.Get(ctx, f.sampleKey(), client.ReadOptions{})
	switch {
	case errors.Is(err, client.ErrBadKey):
		return f, false
	case errors.Is(err, client.ErrUndeclaredNamespace):
		f.declare(spaces)
		return f, true
	}
	mode := spaces.modeOf(f.sampleKey())
	cleared := f.fitVerb(mode) && f.nameVersion(mode, got.GetEntry())
	return f, cleared
}

func (f *Fix) isPattern() bool { return strings.Contains(f.Key, "*") }

// cutVersion takes the @N off the key of a read.
func (f *Fix) cutVersion() (key, version string) {
	if f.Verb == Get {
		version = versionSuffix.FindString(f.Key)
	}
	return strings.TrimSuffix(f.Key, version), version
}

// sampleKey is a key that the call may touch.
func (f *Fix) sampleKey() string {
	if f.Verb == PostTo {
		return f.Key + "/x"
	}
	key, _ := f.cutVersion()
	return strings.ReplaceAll(key, "*", "x")
}

// reshape corrects the form of the key. If the user seems to mean many keys, as with "users/", it makes the key a pattern or a
// queue's name.
func (f *Fix) reshape(spaces namespaces) {
	name, version := f.cutVersion()
	if hashed, found := hashURL(name); found {
		f.Key = hashed + version
		f.Notes = append(f.Notes, "a key cannot hold a URL, so this has the first 32 digits of the URL's SHA-256")
	}
	isPrefix := strings.HasSuffix(f.Key, "/") || strings.HasSuffix(f.Key, ":")
	f.Key = Key(f.Key)
	mode := spaces.modeOf(f.Key)
	// A bare name such as "emails", which no namespace takes as a key, probably stands for the keys below it.
	isName := !strings.ContainsAny(f.Key, "/*@") && mode == boardpb.Mode_MODE_UNSPECIFIED
	many := isPrefix || isName
	switch f.Verb {
	case Post, PostTo:
		if queue := strings.TrimSuffix(strings.TrimSuffix(f.Key, "/**"), "/*"); many || queue != f.Key {
			f.Verb, f.Key = PostTo, queue
		}
	case Queue, List:
		if many {
			f.Key = strings.TrimPrefix(f.Key+"/**", "/")
		}
	case Get, Delete:
		if isPrefix || isName && spaces.mayHaveBelow(f.Key) {
			f.Key += "/**"
		}
	case Set, Append: // these always take one key
	}
}

// declare proposes the namespace that the verb implies. A read or a delete implies none, and its key may well be mistyped, so
// declare proposes a list of the keys instead.
func (f *Fix) declare(spaces namespaces) {
	verb := f.Verb
	switch verb {
	case Get, List, Delete:
		f.Notes = append(f.Notes, "nothing is stored under that name; this lists the keys that exist")
		f.Verb, f.Key = List, ""
		return
	case PostTo, Queue:
		verb = Post
	case Set, Append, Post:
	}
	f.Pattern, f.Mode = nextstep.NewNamespace(string(verb), f.sampleKey(), spaces)
	if f.Verb == PostTo && f.Pattern == f.sampleKey() {
		f.Pattern = f.Key + "/*"
	}
}

// fitVerb changes the verb to the write that a namespace of this mode takes. It returns false if no verb can do what the call
// meant.
func (f *Fix) fitVerb(mode boardpb.Mode) bool {
	taken := Set // the write that the namespace takes
	holds := "one value"
	switch mode {
	case boardpb.Mode_MODE_UNSPECIFIED, boardpb.Mode_MODE_LEASED:
		return true
	case boardpb.Mode_MODE_OWNED:
		return !slices.Contains([]Verb{Post, PostTo, Queue}, f.Verb)
	case boardpb.Mode_MODE_APPEND:
		taken, holds = Append, "a list"
	default:
	}
	if slices.Contains([]Verb{Set, Append, Post}, f.Verb) && f.Verb != taken {
		f.Notes = append(f.Notes, fmt.Sprintf("%s holds %s, so it takes no %s", f.Key, holds, f.Verb))
		f.Verb = taken
	}
	return f.Verb != PostTo && f.Verb != Queue
}

// nameVersion makes a write expect the key's present version, so that it replaces what the key holds, and adds a note that says
// so. It never changes a version that the user gave, because the user's value may rest on it. It returns false if the existing
// value rules the call out.
func (f *Fix) nameVersion(mode boardpb.Mode, now *boardpb.Entry) bool {
	if now.GetVersion() == 0 || f.HasVersion {
		return true
	}
	does := "replaces"
	switch {
	case f.Verb == Delete && mode == boardpb.Mode_MODE_SHARED:
		does = "deletes"
	case f.Verb == Post: // a post needs a new key
		return false
	case f.Verb != Set: // the remaining verbs need no version
		return true
	case mode == boardpb.Mode_MODE_ONCE, mode == boardpb.Mode_MODE_LEASED:
		return false
	}
	f.Version = now.Version
	f.Notes = append(f.Notes, fmt.Sprintf("this %s version %d, which %s wrote", does, now.Version, now.Author))
	return true
}

type namespaces []*boardpb.Namespace

func (all namespaces) modeOf(key string) boardpb.Mode {
	for _, ns := range all {
		if keyset.Match(ns.Pattern, key) {
			return ns.Mode
		}
	}
	return boardpb.Mode_MODE_UNSPECIFIED
}

// mayHaveBelow tells whether a namespace may lie below the first segment of a key or pattern.
func (all namespaces) mayHaveBelow(pattern string) bool {
	head, _, _ := strings.Cut(pattern, "/")
	isBelow := func(ns *boardpb.Namespace) bool { return strings.HasPrefix(ns.Pattern, head+"/") }
	return strings.Contains(head, "*") || slices.ContainsFunc(all, isBelow)
}
