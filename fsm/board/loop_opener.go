package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// All credentials of a principal share its loops, so that a worker's token can be replaced while it runs. But a credential that is
// limited to some keys must not end work on other keys.

// limitedTokensEndAnyLoop tells whether any credential may close the loops of its principal, and let their leases go.
func limitedTokensEndAnyLoop(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// openerOfLoop is what a new loop records of the caller's credential.
func openerOfLoop(x *state.Txn) string {
	if limitedTokensEndAnyLoop(x) {
		return ""
	}
	return x.Command().Actor.GetCredential()
}

// mayLetGo tells whether the caller may stop the renewals of a lease of its principal.
func mayLetGo(x *state.Txn, key string) bool {
	return limitedTokensEndAnyLoop(x) || state.ScopeOf(x.Cluster(), x.Command().Actor).Reaches(key)
}

// refuseClosing refuses to close a loop that holds a key beyond the caller's, or that serves a credential which reaches further.
// If the loop's credential has ended or is not known, the caller may be its replacement, and only the held keys count.
func refuseClosing(x *state.Txn, l *boardpb.Loop) *boardpb.Result {
	actor := x.Command().Actor
	scope := state.ScopeOf(x.Cluster(), actor)
	if scope == nil || limitedTokensEndAnyLoop(x) {
		return nil
	}
	isBeyond := func(keys string) bool { return !scope.Covers(keys) }
	opener := CredentialByID(x.Cluster(), l.Credential)
	openerReachesFurther := opener != nil && (len(opener.Keys) == 0 || slices.ContainsFunc(opener.Keys, isBeyond))
	if openerReachesFurther || slices.ContainsFunc(x.Holdings(l.Id, state.MaxLeases, false), isBeyond) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Loop: l.Id, Field: fieldScope,
			Message: "the loop " + l.Id + " reaches more keys than this credential", Hint: "close it with the credential that opened it"}
	}
	return nil
}
