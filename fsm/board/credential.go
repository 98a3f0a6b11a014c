package board

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// constant: the operations on credentials.
var (
	credentialPutOp = newOp(operation[*boardpb.CredentialPut]{role: operators, check: checkCredential, manage: CredentialPut,
		usesLevel2: func(o *boardpb.CredentialPut) bool {
			return slices.Contains(o.GetCredential().GetRoles(), boardpb.Role_ROLE_BACKUP)
		},
		usesLevel3: func(o *boardpb.CredentialPut) bool { return o.GetCredential().GetAdmitsNodes() }})
	credentialRevokeOp = newOp(operation[*boardpb.CredentialRevoke]{role: operators, manage: CredentialRevoke})
)

// CredentialPut lets somebody in from its commit on. What a credential allows is never changed: whoever
// wants another scope makes another one and revokes the first.
func CredentialPut(s *state.State, c *boardpb.Command, o *boardpb.CredentialPut) *boardpb.Result {
	all := s.Cluster().Credentials
	at, taken := findCredential(all, o.Credential.Id)
	if taken {
		return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: "credential " + o.Credential.Id}
	}
	if name := o.Credential.Certificate; name != "" {
		if same := CredentialOfCertificate(s.Cluster(), []string{name}); same != nil {
			return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: "credential " + same.Id}
		}
	}
	next := &boardpb.Credential{Id: o.Credential.Id, SecretSum: o.Credential.SecretSum, Certificate: o.Credential.Certificate,
		Principal: o.Credential.Principal, Roles: o.Credential.Roles, Boards: o.Credential.Boards, Keys: o.Credential.Keys,
		AdmitsNodes: o.Credential.AdmitsNodes, Author: c.Actor.Principal, TMs: s.T(), WallMs: s.Wall()}
	if o.TtlMs > 0 {
		next.ExpiresTMs = s.T() + o.TtlMs
	}
	all = slices.Insert(slices.Clone(all), at, next)
	if len(all) > state.MaxCredentials {
		old := oldestEnded(s.Cluster(), all)
		if old < 0 {
			return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Field: "full", Key: "cluster",
				Message: fmt.Sprintf("%d credentials hold, and there are at most that many", state.MaxCredentials)},
				hint.New("revoke one that {token-list} shows: {token-revoke}"))
		}
		all = slices.Delete(all, old, old+1)
	}
	s.SetCluster(func(rec *boardpb.ClusterRecord) { rec.Credentials = all })
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// oldestEnded is the place of the credential that ended first, whose record may go; -1: all hold.
func oldestEnded(cluster *boardpb.ClusterRecord, all []*boardpb.Credential) int {
	oldest, ended := -1, int64(0)
	for i, c := range all {
		if at := cmp.Or(c.RevokedTMs, c.ExpiresTMs); !holds(cluster, c) && (oldest < 0 || at < ended) {
			oldest, ended = i, at
		}
	}
	return oldest
}

// CredentialRevoke ends a credential: what is applied later, on whichever node it came in, is refused.
func CredentialRevoke(s *state.State, c *boardpb.Command, o *boardpb.CredentialRevoke) *boardpb.Result {
	all := s.Cluster().Credentials
	at, found := findCredential(all, o.Id)
	if !found {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "credential " + o.Id}
	}
	if all[at].RevokedBy == "" {
		s.SetCluster(func(rec *boardpb.ClusterRecord) { // a copy, down to the credentials
			gone := rec.Credentials[at]
			gone.SecretSum, gone.RevokedBy, gone.RevokedTMs, gone.RevokedWallMs = nil, c.Actor.Principal, s.T(), s.Wall()
		})
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

func findCredential(all []*boardpb.Credential, id string) (at int, found bool) {
	return slices.BinarySearchFunc(all, id, func(c *boardpb.Credential, id string) int { return cmp.Compare(c.Id, id) })
}

// CredentialByID is the credential with an id if it holds, or nil.
func CredentialByID(cluster *boardpb.ClusterRecord, id string) *boardpb.Credential {
	at, found := findCredential(cluster.GetCredentials(), id)
	if !found || !holds(cluster, cluster.Credentials[at]) {
		return nil
	}
	return cluster.Credentials[at]
}

// CredentialOfCertificate is the one that holds for a certificate with these names, or nil.
func CredentialOfCertificate(cluster *boardpb.ClusterRecord, names []string) *boardpb.Credential {
	for _, c := range cluster.GetCredentials() {
		if c.Certificate != "" && slices.Contains(names, c.Certificate) && holds(cluster, c) {
			return c
		}
	}
	return nil
}

// holds: the end of a credential has no grace, unlike those of leases: nobody's work is lost with it.
func holds(cluster *boardpb.ClusterRecord, c *boardpb.Credential) bool {
	return c.RevokedBy == "" && (c.ExpiresTMs == 0 || cluster.TMs < c.ExpiresTMs)
}

// Reach is what a call wants to touch: some keys of a board, given as keys and patterns, or Whole:
// something that no pattern of keys covers. Without a board it is the cluster.
type Reach struct {
	Board string
	Keys  []string
	Whole bool
}

// Admit decides for writes, reads and watches whether the credential behind an actor still holds and
// covers what a call wants. It is nil for yes, and for an actor without a credential's record: that of
// the nodes themselves, of a node's certificate, and of a server with --auth off.
func Admit(cluster *boardpb.ClusterRecord, a *boardpb.Actor, want Reach) *boardpb.Result {
	if job := a.GetJob(); job != nil { // its keys were within the worker's, and what a credential allows never changes
		return cmp.Or(Holds(cluster, a), admitJob(job, want))
	}
	if a.GetCredential() == "" {
		return nil
	}
	c := CredentialByID(cluster, a.Credential)
	if c == nil {
		return noLonger(a)
	}
	if len(c.Boards) > 0 && !slices.Contains(c.Boards, want.Board) {
		if want.Board == state.ClusterBoard {
			return outOfScope(c, "the cluster")
		}
		r := outOfScope(c, "board "+want.Board)
		r.RefusedBoard = strings.Clone(want.Board) // or every caller's want would move to the heap
		return r
	}
	if len(c.Keys) == 0 {
		return nil
	}
	if want.Whole {
		return outOfScope(c, "more than its keys")
	}
	if key, found := firstBeyond(c.Keys, want.Keys); found {
		return outOfScope(c, fmt.Sprintf("%+q", clip(key)))
	}
	return nil
}

// firstBeyond finds a wanted key or pattern that none of the patterns covers.
func firstBeyond(patterns, wanted []string) (key string, found bool) {
	for _, key := range wanted {
		if !slices.ContainsFunc(patterns, func(p string) bool { return covers(p, key) }) {
			return key, true
		}
	}
	return "", false
}

// IsChecked tells whether Admit could refuse an actor.
func IsChecked(a *boardpb.Actor) bool { return a.GetCredential() != "" || a.GetJob() != nil }

// Holds is the part of Admit that does not depend on what is wanted.
func Holds(cluster *boardpb.ClusterRecord, a *boardpb.Actor) *boardpb.Result {
	if a.GetCredential() == "" || CredentialByID(cluster, a.Credential) != nil {
		return nil
	}
	return noLonger(a)
}

func noLonger(a *boardpb.Actor) *boardpb.Result {
	if a.Job != nil {
		return NoSuchJob()
	}
	return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_UNAUTHENTICATED, Field: "credential",
		Message: fmt.Sprintf("the credential %s was revoked, or has expired", a.Credential)},
		hint.New("ask an operator for another one: {token-create}"))
}

// refusedSince tells that the caller of a claim that waits would not be let in any more. A token that was
// replaced meanwhile does no harm (TRIALS T-76): another credential of the same principal will do.
func refusedSince(x *state.Txn, w *boardpb.Wait) *boardpb.Result {
	_, refused := credentialOfWait(x, w)
	return refused
}

// credentialOfWait is refusedSince with the credential that lets the caller in.
func credentialOfWait(x *state.Txn, w *boardpb.Wait) (string, *boardpb.Result) {
	if w.Credential == "" {
		return "", nil
	}
	cluster, c := x.Cluster(), command(x, w)
	c.Actor.Credential = w.Credential
	refused := Admit(cluster, c.Actor, reachOf(c))
	if refused == nil {
		return w.Credential, nil
	}
	for _, other := range cluster.Credentials {
		if other.Principal != w.Principal {
			continue
		}
		c.Actor.Credential, c.Actor.Roles = other.Id, other.Roles
		if MayAct(cluster, c) == nil && Permit(c) == nil {
			return other.Id, nil
		}
	}
	return "", refused
}

const fieldScope = "scope"

func outOfScope(c *boardpb.Credential, what string) *boardpb.Result {
	return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: fieldScope,
		Message: fmt.Sprintf("the credential %s of %s does not reach %s", c.Id, c.Principal, what)},
		hint.New("it reaches $scope; an operator makes others: {token-create}", reaches(c)))
}

// reaches is for its holder, who may not list credentials and has to name a pattern within it.
func reaches(c *boardpb.Credential) string {
	where := "on all boards"
	if len(c.Boards) > 0 {
		where = "on " + clip(strings.Join(c.Boards, ", "))
	}
	if len(c.Keys) == 0 {
		return "everything " + where
	}
	return clip(strings.Join(c.Keys, ", ")) + " " + where
}

func covers(pattern, wanted string) bool {
	p, bad := state.ParsePattern(pattern)
	q, wrong := state.ParsePattern(wanted)
	return bad == "" && wrong == "" && p.Covers(q)
}

// reachOf is what a command touches.
func reachOf(c *boardpb.Command) Reach {
	op, o := operationOf(c.Op)
	want := op.reach(o)
	if want.Board = c.Board; op.namesBoard {
		want.Board = op.board(o)
	}
	return want
}

func reachKeys(keys ...string) Reach { return Reach{Keys: keys} }

// noKeys is the reach of an operation that every credential for the board may send.
func noKeys[O any](O) Reach { return Reach{} }

// withCited adds the keys that a message cites, because the answer tells whether they exist.
func withCited(keys []string, message any) []string {
	if o, cites := message.(interface{ GetCites() []string }); cites {
		for _, text := range o.GetCites() {
			ref, why := state.ParseRef(text)
			if why != "" || ref.Kind != state.RefKey && ref.Kind != state.RefLease {
				ref.Key = text // no pattern of keys covers it
			}
			keys = append(keys, ref.Key)
		}
	}
	return keys
}

const (
	credentialID    = 8 // characters
	maxCredentialMs = 10 * 365 * 86_400_000
	maxRoles        = 7   // of one credential; nodes of every version must agree on it
	maxScope        = 64  // boards, and patterns, of one credential
	maxCertificate  = 512 // bytes of a name in one
)

func checkCredential(o *boardpb.CredentialPut) *boardpb.Result {
	c := o.Credential
	switch {
	case c == nil:
		return bad("credential", "none given")
	case !isCredentialID(c.Id):
		return bad("id", "%+q; an id is %d of a-z 0-9", clip(c.Id), credentialID)
	case (len(c.SecretSum) > 0) == (c.Certificate != ""):
		return bad("credential", "either the SHA-256 of a secret, or a name in a certificate")
	case c.Certificate == "" && len(c.SecretSum) != 32:
		return bad("secret_sum", "%d bytes; a SHA-256 has 32", len(c.SecretSum))
	case c.AdmitsNodes && (len(c.Roles)+len(c.Boards)+len(c.Keys) > 0 || c.Certificate != ""):
		return bad("admits_nodes", "a join string has a secret, and no roles, boards or keys")
	case c.AdmitsNodes && o.TtlMs <= 0:
		return bad("ttl_ms", "%d ms; a join string must expire", o.TtlMs)
	case len(c.Roles) == 0 && !c.AdmitsNodes || len(c.Roles) > maxRoles:
		return bad("roles", "%d roles; at least one, each once", len(c.Roles))
	case len(c.Boards) > maxScope || len(c.Keys) > maxScope:
		return bad("boards", "%d boards and %d patterns; at most %d each", len(c.Boards), len(c.Keys), maxScope)
	case o.TtlMs < 0 || o.TtlMs > maxCredentialMs:
		return bad("ttl_ms", "%d ms; 0 (no end) to %d", o.TtlMs, int64(maxCredentialMs))
	}
	for _, role := range c.Roles {
		if _, known := boardpb.Role_name[int32(role)]; !known || role == boardpb.Role_ROLE_UNSPECIFIED {
			return bad("roles", "role %d is not known", role)
		}
	}
	if why := state.CheckName(c.Principal); why != "" {
		return bad("principal", "%+q: %s", clip(c.Principal), why)
	}
	for _, name := range c.Boards {
		if r := checkNamed("boards", name); r != nil {
			return r
		}
	}
	for _, text := range c.Keys {
		if _, why := state.ParsePattern(text); why != "" {
			return bad("keys", "pattern %+q: %s", clip(text), why)
		}
	}
	return checkText("certificate", c.Certificate, maxCertificate)
}

func isCredentialID(id string) bool {
	for _, c := range []byte(id) {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') {
			return false
		}
	}
	return len(id) == credentialID
}
