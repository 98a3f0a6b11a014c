package board

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The holder of a lease can give its job a credential, which reaches the job's own group of keys and some further ones, and ends
// with the lease. This file makes such a credential, and lease_scope_rights.go says what it may do.

// constant: the operation scope_lease. It takes no rev and leaves no event. Its reach is the whole scope, so that a job never
// gets a key that its worker lacks.
var scopeLeaseOp = keyOp(operation[*boardpb.ScopeLease]{level: state.Level7, role: writers, surface: leaseSurface,
	check: checkScopeLease, apply: scopeLease,
	reach: func(o *boardpb.ScopeLease) Reach {
		if checkScopeLease(o) != nil { // its refusal says more than one for the reach would
			return Reach{}
		}
		return Reach{Keys: o.Keys()}
	}})

func badScope(field, format string, args ...any) *boardpb.Result {
	r := bad(field, format, args...)
	r.Hint = fmt.Sprintf("for example, work on the pattern jobs/*/** with the scope findings/%s/**, where %[1]s is the key's segment at the first *", boardpb.GroupWord)
	return r
}

func checkScopeLease(o *boardpb.ScopeLease) *boardpb.Result {
	pattern, why := state.ParsePattern(o.Pattern)
	switch {
	case why != "":
		return badScope("pattern", "%+q: %s", clip(o.Pattern), why)
	case !slices.Contains(strings.Split(o.Pattern, "/"), "*"):
		return badScope("pattern", "%s has no segment that is a whole *, so its jobs have no group", o.Pattern)
	case beginsWithStar(o.Pattern) && !strings.HasPrefix(o.Pattern+"/", "*/"):
		return badScope("pattern", "%s: its first segment may have a * only if that is the group", o.Pattern)
	case len(o.Scope) > state.MaxScopePatterns:
		return badScope(fieldScope, "%d patterns, at most %d", len(o.Scope), state.MaxScopePatterns)
	}
	for _, text := range o.Scope {
		if why := checkScopePattern(text); why != "" {
			return badScope(fieldScope, "%+q: %s", clip(text), why)
		}
	}
	if !o.OnlyChecks {
		// A key has no stars, so a group's name cannot widen a pattern.
		if r := checkKey(o.Key); r != nil {
			return r
		}
		if !pattern.Match(o.Key) {
			return badScope("pattern", "%s does not match the job's key %s", o.Pattern, o.Key)
		}
		if len(o.SecretSum) != sha256.Size {
			return bad("secret_sum", "%d bytes; a SHA-256 has %d", len(o.SecretSum), sha256.Size)
		}
	}
	size := 0
	for _, text := range o.Keys() {
		if _, why := state.ParsePattern(text); why != "" {
			return badScope(fieldScope, "%+q: %s", clip(text), why)
		}
		size += len(text)
	}
	if size > state.MaxScopeBytes {
		return badScope(fieldScope, "its patterns have %d bytes together with the job's own, at most %d", size, state.MaxScopeBytes)
	}
	return nil
}

// checkScopePattern says what is wrong with a pattern of a scope, or returns "".
func checkScopePattern(text string) string {
	for segment := range strings.SplitSeq(text, "/") {
		// Under notes/{group}-*, the group "a" would reach the notes of the group "a-b".
		if segment != boardpb.GroupWord && strings.Contains(segment, boardpb.GroupWord) {
			return boardpb.GroupWord + " must be a whole segment, or one group's keys could match another's pattern"
		}
		if segment != boardpb.GroupWord && strings.ContainsAny(segment, "{}") {
			return "only " + boardpb.GroupWord + " may stand in braces"
		}
	}
	if beginsWithStar(text) {
		return "its first segment must have no *, which would also match what is no key, such as a lock"
	}
	_, why := state.ParsePattern(strings.ReplaceAll(text, boardpb.GroupWord, "*"))
	return why
}

func beginsWithStar(pattern string) bool {
	first, _, _ := strings.Cut(pattern, "/")
	return strings.Contains(first, "*")
}

func scopeLease(x *state.Txn, o *boardpb.ScopeLease) *boardpb.Result {
	if o.OnlyChecks {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
	}
	if r := OtherFence(x, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation}); r != nil {
		return r
	}
	ok, keys := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation}, o.Keys()
	if same := x.LeaseScope(o.Key, o.SecretSum); same != nil {
		if !bytes.Equal(same.SecretSum, o.SecretSum) || !slices.Equal(same.Keys, keys) {
			return bad("secret_sum", "the lease has a credential with this secret and another scope; use a new secret")
		}
		return ok
	}
	if n := len(x.LeaseScopes(o.Key)); n >= state.MaxLeaseScopes {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: o.Key, Field: "credentials", Got: uint64(n), Limit: state.MaxLeaseScopes,
			Message: fmt.Sprintf("the lease of %s has %d credentials, which is the limit", o.Key, n), Hint: "ask once for each attempt, and keep the token"}
	}
	a := x.Command().Actor
	x.PutLeaseScope(&boardpb.LeaseScope{Key: o.Key, Generation: o.Generation, SecretSum: bytes.Clone(o.SecretSum), Keys: keys,
		Principal: a.Principal, ActingFor: a.ActingFor, Credential: a.Credential, HasWorkerRole: state.HasRole(a, boardpb.Role_ROLE_WORKER)})
	return ok
}
