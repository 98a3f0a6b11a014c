package state

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A job may have credentials of its own, which reach only some keys. Their records go in the commit that ends the lease, so a
// credential holds exactly as long as its record exists.

var leaseScopeTable = new(plainTable[*boardpb.LeaseScope]) // constant: by leaseScopeID

const (
	// MaxLeaseScopes is how many credentials one lease may have.
	MaxLeaseScopes = 16
	// MaxScopePatterns and MaxScopeBytes bound the patterns of one credential, which travel with each command of its job.
	MaxScopePatterns = 16
	MaxScopeBytes    = 1024

	leaseScopeMemory = 3 << 10 // a record with the longest key and scope
	// lanesOfJob is how many lanes of idempotency keys the end of a lease drops. Any others lapse with time.
	lanesOfJob = 256
)

// LanePrefix begins an idempotency key that a client has generated. Package board describes such keys.
const LanePrefix = "lane:"

func leaseScopeRecords() anyTable {
	id := func(v *boardpb.LeaseScope) string { return leaseScopeID(v.Key, idOfSum(v.SecretSum)) }
	return plain(leaseScopeTable, "lease_scope", id, (*encoder).leaseScope, descriptor{})
}

func (e *encoder) leaseScope(board string, v *boardpb.LeaseScope) Sum {
	e.start('3', board)
	e.message(v, nil)
	return e.sum()
}

func leaseScopeID(key string, id uint64) string { return key + "\x00" + numberKey(id) }

// idOfSum takes a sum of any length, because an imported board may hold anything.
func idOfSum(sum []byte) uint64 {
	var first [8]byte
	copy(first[:], sum)
	return binary.BigEndian.Uint64(first[:])
}

// LeaseScopes returns the committed credentials of an item's lease.
func (x *Txn) LeaseScopes(key string) (all []*boardpb.LeaseScope) {
	prefix := key + "\x00"
	leaseScopeTable.on(x.b).index.Ascend(prefix, func(id string, _ *Record[*boardpb.LeaseScope]) bool {
		if !strings.HasPrefix(id, prefix) {
			return false
		}
		if v, found := lookup(x, leaseScopeTable, id); found {
			all = append(all, v)
		}
		return true
	})
	return all
}

// LeaseScope returns the credential of an item's lease that a sum would replace, or nil.
func (x *Txn) LeaseScope(key string, sum []byte) *boardpb.LeaseScope {
	v, _ := lookup(x, leaseScopeTable, leaseScopeID(key, idOfSum(sum)))
	return v
}

// PutLeaseScope stages a credential of a held lease.
func (x *Txn) PutLeaseScope(v *boardpb.LeaseScope) {
	leaseScopeTable.put(x, leaseScopeID(v.Key, idOfSum(v.SecretSum)), v, false)
}

// endLeaseScopes drops the credentials of a lease that l, which may be nil, ends. The lanes of the job go too. Its clients
// cannot ask for that any more, and a board that runs many jobs would otherwise reach its limit of idempotency keys.
func (x *Txn) endLeaseScopes(old, l *boardpb.Lease) {
	goesOn := isHeld(l) && l.Generation == old.GetGeneration()
	if !isHeld(old) || goesOn || leaseScopeTable.on(x.b).len() == 0 {
		return
	}
	all := x.LeaseScopes(old.Key)
	if len(all) == 0 {
		return
	}
	for _, v := range all {
		leaseScopeTable.put(x, leaseScopeID(v.Key, idOfSum(v.SecretSum)), nil, true)
	}
	lanes := requesterOfJob(old.Owner, old.Key) + "!" + LanePrefix
	for _, id := range x.KeptIDs(lanes, lanes, lanesOfJob) {
		x.DropKept(id)
	}
}

// Requester is the name under which a board remembers an actor's idempotency keys and long posts. The attempts at one item share a
// name of their own, so that they can repeat each other's requests, and can neither see nor use up those of others.
func Requester(a *boardpb.Actor) string {
	if job := a.GetJob(); job != nil {
		return requesterOfJob(Principal(a), job.Key)
	}
	return Principal(a)
}

func requesterOfJob(principal, key string) string {
	sum := sha256.Sum256([]byte(key))
	return principal + "@" + hex.EncodeToString(sum[:12])
}

// JobActor returns the actor of a job's token, or nil if the board has no such credential. It does not look at whether the
// worker's own credential still holds.
func (v *View) JobActor(token string) *boardpb.Actor {
	name, key := boardpb.ItemOfJobToken(token)
	b, sum := v.Board(name), boardpb.SumOfJobToken(token)
	if b == nil {
		return nil
	}
	s, found := leaseScopeTable.in(b.published).get(leaseScopeID(key, idOfSum(sum)), b.at)
	if !found || subtle.ConstantTimeCompare(sum, s.SecretSum) != 1 {
		return nil
	}
	a := &boardpb.Actor{Principal: s.Principal, ActingFor: s.ActingFor, Credential: s.Credential,
		Job: &boardpb.JobRights{Board: name, Key: key, Generation: s.Generation, Loop: b.Lease(key).GetLoop(), Keys: s.Keys, Id: idOfSum(sum),
			Incarnation: b.Incarnation()}}
	if s.HasWorkerRole {
		a.Roles = []boardpb.Role{boardpb.Role_ROLE_WORKER}
	}
	return a
}

// JobRuns tells whether the lease of a job's credential is still held.
func (v *View) JobRuns(job *boardpb.JobRights) bool {
	b := v.Board(job.Board)
	if b == nil {
		return false
	}
	s, _ := leaseScopeTable.in(b.published).get(leaseScopeID(job.Key, job.Id), b.at)
	return isScopeOf(s, job)
}

// JobRuns is View.JobRuns between two commits.
func (s *State) JobRuns(job *boardpb.JobRights) bool {
	b := s.boards[job.Board]
	if b == nil {
		return false
	}
	v, _ := leaseScopeTable.on(b).get(leaseScopeID(job.Key, job.Id))
	return isScopeOf(v, job)
}

// JobRuns is View.JobRuns for a job of this board, as the Txn leaves it.
func (x *Txn) JobRuns(job *boardpb.JobRights) bool {
	v, _ := lookup(x, leaseScopeTable, leaseScopeID(job.Key, job.Id))
	return isScopeOf(v, job)
}

func isScopeOf(s *boardpb.LeaseScope, job *boardpb.JobRights) bool {
	return s != nil && s.Generation == job.Generation
}

// leaseScopes checks that each credential belongs to a held lease, whose end will drop it.
func (s *soundness) leaseScopes() {
	isMalformed := func(text string) bool { _, why := ParsePattern(text); return why != "" }
	leaseScopeTable.on(s.b).scan(func(_ string, r *Record[*boardpb.LeaseScope]) bool {
		v := r.newest()
		l := s.b.lease(v.Key)
		isOfLease := isHeld(l) && l.Generation == v.Generation
		hasKeys := len(v.Keys) > 0 && len(v.Keys) <= MaxScopePatterns+1 && !slices.ContainsFunc(v.Keys, isMalformed)
		return s.must(isOfLease && hasKeys && len(v.SecretSum) == sha256.Size, "a credential of the job of %q is not valid", v.Key)
	})
}
