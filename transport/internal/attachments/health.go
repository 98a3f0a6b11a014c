package attachments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	"raftboard/transport/internal/blob"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// This file checks that the store works, and that all nodes use the same one. Each node writes a proof into the store: a small
// object whose text it also reports in its status. Another node shares the store if it finds that text there. A separate object,
// the marker, tells the cluster's store from an empty or unmounted one.

const (
	goodFor      = 5 * time.Second        // a test that has passed is not repeated so soon
	statusWait   = 300 * time.Millisecond // after this, a status shows the last result of a test
	failureShown = 10 * time.Minute       // how long the status mentions a failed upload, unless another succeeds
	leastOutage  = 10 * time.Second       // how long a single failed upload counts as an outage
	rewriteEvery = 5 * time.Minute        // writes are rare: a bucket charges for each, and may keep every version
	proofMargin  = 5 * time.Second        // for the time that a proof takes to reach the node that asked for it
	markerText   = "This directory holds the attachments of a raftboard cluster.\n"
)

var (
	errWrongStore = errors.New("it does not have this cluster's files")
	errNotShared  = errors.New("the nodes do not share a store for attachments")
)

// health is what a node knows of its store. The store is tested only when somebody asks; that test is called the probe.
type health struct {
	own, shared cachedTest // whether this node can use the store, and whether the others share it
	marking     cachedTest // writes the marker
	identity    string     // as whom the node signs in to a bucket, as last logged; only the probe uses it
	runID       string
	started     time.Time
	proved      atomic.Pointer[proof] // nil unless the last probe has written or found one
	outdated    atomic.Pointer[proof] // the next probe replaces this one
	sharers     sync.Map              // the ids of the nodes whose proofs this one has found
	failure     atomic.Pointer[uploadFailure]
}

// proof is what a probe writes. Its text differs each time, because an old text would also be found in a copy of the store.
type proof struct {
	text string // the id of the process and its uptime in a fixed width, so that a later one sorts higher
	at   time.Time
}

// uploadFailure remembers a failed upload. The probe is not enough, because a store that refuses files may still take its few
// bytes.
type uploadFailure struct {
	err       error
	since, at time.Time // the times of the first and the last of consecutive failures
	bytes     uint64    // all stored bytes at the last failure; a change shows that a node has stored a file or made room
}

// isOutage tells whether the store still counts as down. The longer uploads have been failing, the longer that lasts, because
// the workers wait ever longer between their tries. A cluster that was never given a store has no outage.
func (f *uploadFailure) isOutage() bool {
	return f != nil && !errors.Is(f.err, errNotShared) && time.Since(f.at) < max(leastOutage, 2*f.at.Sub(f.since))
}

// cachedTest runs a task, usually a test, for one caller at a time, and lets the others share its result.
type cachedTest struct {
	run func() error

	mu            sync.Mutex
	done          chan struct{} // of the newest run
	err           error
	began, passed time.Time
}

// start runs the test unless it is running or has passed lately. The channel is closed when the result is there.
func (c *cachedTest) start() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done == nil || concurrent.Closed(c.done) && time.Since(c.passed) >= goodFor {
		done := make(chan struct{})
		c.done = done
		c.began = time.Now()
		go func() { c.set(c.run()); close(done) }()
	}
	return c.done
}

func (c *cachedTest) set(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = err
	c.passed = time.Now()
	if err != nil {
		c.passed = time.Time{}
	}
}

func (c *cachedTest) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passed = time.Time{}
}

func (c *cachedTest) last() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// overdue returns blob.ErrSilent while a run takes far longer than it should.
func (c *cachedTest) overdue() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done != nil && !concurrent.Closed(c.done) && time.Since(c.began) > goodFor {
		return blob.ErrSilent
	}
	return nil
}

// result waits for the test. If it has failed before, a store that still hangs holds the caller up only briefly.
func (c *cachedTest) result(ctx context.Context) error {
	var impatient <-chan time.Time
	if c.last() != nil {
		impatient = time.After(time.Second)
	}
	select {
	case <-c.start():
	case <-impatient:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return c.last()
}

// awaitBriefly starts the test, and waits as long as a status may.
func (c *cachedTest) awaitBriefly() {
	select {
	case <-c.start():
	case <-time.After(statusWait):
	}
}

func (s *Service) markerName() string         { return path.Join(s.clusterID(), "store") }
func (s *Service) proofName(id string) string { return path.Join(s.clusterID(), "nodes", id) }

// findMarker tells whether the store has this cluster's marker. A missing marker is an error if the cluster has stored files,
// because this must then be the wrong store.
func (s *Service) findMarker(ctx context.Context, view *state.View) (found bool, _ error) {
	if _, err := s.Store.Get(ctx, s.markerName()); !errors.Is(err, blob.ErrMissing) {
		return err == nil, err
	}
	var owner string // after a recovery, the files are under the cluster's earlier id
	for f := range view.StoredFiles() {
		owner = f.Owner
		break
	}
	if owner == "" {
		return false, nil
	}
	if _, err := s.Store.Get(ctx, path.Join(owner, "store")); !errors.Is(err, blob.ErrMissing) {
		return false, err
	}
	if !s.Configured && len(memberIDs(view)) > 1 {
		return false, withoutStore(s.Member.Self.Name)
	}
	return false, errWrongStore
}

// probe tests whether this node can use its store, and logs each change of that.
func (s *Service) probe(ctx context.Context) error {
	next, err := s.prove(ctx)
	s.proved.Store(next)
	if identity := s.Store.Identity(); identity != s.identity {
		s.identity = identity
		s.Logger.Info("the node has chosen its identity for the bucket", "store", s.Store.Location, "identity", identity)
	}
	if failedBefore := s.own.last() != nil; err != nil && !failedBefore && ctx.Err() == nil {
		s.Logger.Error("the store cannot be used", "store", s.Store.Location, "error", err)
	} else if err == nil && failedBefore {
		s.Logger.Info("the store works again", "store", s.Store.Location)
	}
	return err
}

// prove reads the last proof back, and writes another only if that is needed.
func (s *Service) prove(ctx context.Context) (*proof, error) {
	if _, err := s.findMarker(ctx, s.node().View()); err != nil {
		return nil, err
	}
	name := s.proofName(s.Member.Self.Id)
	if last := s.proved.Load(); last != nil && last != s.outdated.Load() && time.Since(last.at) < rewriteEvery {
		if found, err := s.Store.Get(ctx, name); err == nil && string(found) == last.text {
			return last, nil
		}
	}
	next := &proof{fmt.Sprintf("%s.%020d", s.runID, time.Since(s.started)), time.Now()}
	if err := s.Store.Put(ctx, name, []byte(next.text)); err != nil {
		return nil, err
	}
	if _, err := s.isAtHome(ctx); err != nil { // this records the home of a node that has never led
		return nil, err
	}
	return next, nil
}

// RenewProof makes the next probe write, unless the last proof is clearly younger than maxAge.
func (s *Service) RenewProof(maxAge time.Duration) {
	if last := s.proved.Load(); last != nil && time.Since(last.at)+proofMargin > maxAge {
		s.outdated.Store(last)
		if time.Since(last.at) >= goodFor {
			s.own.expire()
		}
	}
}

func withoutStore(nodeName string) error {
	return fmt.Errorf("%w: node %s runs without --attachments", errNotShared, nodeName)
}

func memberIDs(view *state.View) (ids []string) {
	for _, n := range view.Cluster().Nodes {
		if !n.Removed {
			ids = append(ids, n.Id)
		}
	}
	return ids
}

func (s *Service) askAndCompare(ctx context.Context) error {
	uptime := time.Since(s.started)
	return s.compare(ctx, uptime, s.AskStates(ctx, memberIDs(s.node().View())))
}

// compare returns nil if a majority of the voters has proved that it sees this store, and no node has shown that it uses another.
// uptime is how long this node had been running before it asked the others. A node is added to s.sharers only if its proof is
// younger than that. So an uptime of 0 adds no node.
func (s *Service) compare(ctx context.Context, uptime time.Duration, nodes []*wirepb.NodeState) error {
	for _, n := range nodes {
		store := n.Attachments
		if store != nil && !store.Configured && len(nodes) > 1 {
			return withoutStore(n.Name)
		}
		if n.Id == s.Member.Self.Id || store.GetProof() == "" {
			continue
		}
		found, err := s.Store.Get(ctx, s.proofName(n.Id))
		if err != nil && !errors.Is(err, blob.ErrMissing) {
			return err
		}
		// The node reports its proof as "RUNID.UPTIME AGE". The store must hold that proof, or a later one of the same process.
		text, ageText, _ := strings.Cut(store.Proof, " ")
		runID, _, _ := strings.Cut(text, ".")
		holdsProof := strings.HasPrefix(string(found), runID) && string(found) >= text
		if !holdsProof {
			s.sharers.Delete(n.Id)
			// That node may use a copy of this store, which has this node's last proof. So replace that proof, whatever its age.
			s.RenewProof(0)
			return fmt.Errorf("%w: node %s does not find in %s what node %s wrote to %s", errNotShared, s.Member.Self.Name, s.Store.Location, n.Name, store.Location)
		}
		// A proof from before this node's start may have been copied with the store.
		if age, err := time.ParseDuration(ageText); err == nil && age < uptime {
			s.sharers.Store(n.Id, true)
		}
	}
	voters := s.node().Status().Voters
	var unproved []string
	for _, id := range voters {
		if _, shares := s.sharers.Load(id); !shares && id != s.Member.Self.Id {
			unproved = append(unproved, s.Member.NodeByID(id).GetName())
		}
	}
	if 2*len(unproved) >= len(voters) {
		return refuse(refusal.NotDone("these nodes have not yet proved that they see the store of attachments: "+strings.Join(unproved, ", "),
			"repeat it; the cluster's status says what keeps them from it"))
	}
	return nil
}

// prepareWrite returns nil if this node may put files into its store. The view must be fresh.
func (s *Service) prepareWrite(ctx context.Context, view *state.View) error {
	if err := s.own.result(ctx); err != nil {
		return err
	}
	marked, err := s.findMarker(ctx, view)
	if err == nil {
		err = s.shared.result(ctx)
	}
	if err == nil && !marked {
		s.marking.expire()
		err = s.marking.result(ctx)
	}
	return err
}

// putMarker writes the marker unless it exists. Other nodes may write it at the same time, and a bucket may refuse all but one
// of them.
func (s *Service) putMarker(ctx context.Context) error {
	exists := func() bool { _, err := s.Store.Get(ctx, s.markerName()); return err == nil }
	if exists() {
		return nil
	}
	if err := s.Store.Put(ctx, s.markerName(), []byte(markerText)); err != nil && !exists() {
		return err
	}
	return nil
}

func (s *Service) storeRefusal(err error) *boardpb.Result {
	r := refusal.New(boardpb.Code_CODE_STORE_UNAVAILABLE,
		fmt.Sprintf("node %s cannot use the store of attachments at %s: %s", s.Member.Self.Name, s.Store.Location, refusal.Clip(err.Error(), 400)), "")
	r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, 1000
	switch {
	case errors.Is(err, errNotShared):
		r.Field, r.Message = "not_shared", err.Error()
		if files, _ := s.node().View().StoredTotals(); files == 0 && !s.Configured {
			r.Field = "no_store" // the cluster was never set up for files, so a worker should not wait for that
		}
		r.Hint = "an operator must start every node with the same --attachments s3://BUCKET/PREFIX, or a directory that all of them mount (docs/attachments.md)"
	case errors.Is(err, errWrongStore):
		r.Field = "wrong_store"
		r.Hint = "an operator must name the earlier store in --attachments, or mount or copy it there; if it is lost, `raftboard attachments check --accept-store` goes on without it"
	case errors.Is(err, blob.ErrFull):
		r.Field, r.Hint = "full", "an operator must give the store more room, or purge items and lower `raftboard node settings --attachment-grace`"
	case s.Store.IsDirectory():
		r.Field, r.Hint = "down", "try again later; an operator must check that the directory is mounted, and that the node's user may write to it"
	default:
		r.Field, r.Hint = "down", "try again later; an operator must check the store, its room, the bucket and the node's AWS variables"
		if identity := s.Store.Identity(); identity != "" {
			r.Message += " (its identity is " + identity + ")"
		}
	}
	return r
}

// InUse tells whether the store matters: somebody has named one, or has stored files or tried to.
func (s *Service) InUse() bool {
	if s == nil || s.node() == nil {
		return false
	}
	files, _ := s.node().View().StoredTotals()
	if s.Configured || files > 0 {
		return true
	}
	return s.own.last() != nil || s.recentFailure().isOutage() // somebody has tried in vain
}

func (s *Service) noteFailure(err error) {
	_, bytes := s.node().View().StoredTotals()
	failure := &uploadFailure{err, time.Now(), time.Now(), bytes}
	if earlier := s.recentFailure(); earlier != nil {
		failure.since = earlier.since
	}
	s.failure.Store(failure)
}

func (s *Service) recentFailure() *uploadFailure {
	_, bytes := s.node().View().StoredTotals()
	if f := s.failure.Load(); f != nil && f.bytes == bytes && time.Since(f.at) < failureShown {
		return f
	}
	return nil
}

// State describes this node's store. It asks no other node. Lost files appear in Detail but not in Problem, because the store
// itself works.
func (s *Service) State() *wirepb.AttachmentStoreState {
	if s == nil || s.node() == nil {
		return nil
	}
	shown := &wirepb.AttachmentStoreState{Location: s.Store.Location, Configured: s.Configured, Detail: s.lossWarning()}
	shown.Files, shown.Bytes = s.node().View().StoredTotals()
	var outage error
	if f := s.recentFailure(); f.isOutage() {
		outage = f.err
	} else if f != nil {
		r := s.storeRefusal(f.err)
		shown.RefusedUpload = r.Message + "; " + r.Hint
	}
	if s.history.forked.Load() && s.node().IsLeader() {
		shown.Risks = append(shown.Risks, forkedWarning)
	}
	if !s.InUse() {
		return shown
	}
	s.own.awaitBriefly()
	shown.Identity = s.Store.Identity()
	if s.Store.Expires() {
		shown.Risks = append(shown.Risks, "a lifecycle rule of the bucket will delete the attached files in "+s.Store.Location+"; limit that rule to another prefix")
	}
	if p := s.proved.Load(); p != nil {
		shown.Proof = p.text + " " + time.Since(p.at).String()
	}
	// Of the errors from comparing the nodes' stores, only the finding that they differ counts as a problem.
	apart := s.shared.last()
	if !errors.Is(apart, errNotShared) {
		apart = nil
	}
	if err := cmp.Or(s.own.last(), s.own.overdue(), apart, outage); err != nil {
		r := s.storeRefusal(err)
		shown.Problem, shown.Detail = r.Field, r.Message+"; "+r.Hint
	}
	return shown
}

// Recheck compares the nodes' stores in the background, for the next State.
func (s *Service) Recheck() {
	if s.InUse() {
		s.shared.start()
	}
}

// Review compares the stores in the rows of a status, and updates the rows. What another node says of the sharing may be
// out of date, so this node's result replaces it.
func (s *Service) Review(ctx context.Context, nodes []*wirepb.NodeState) {
	if s == nil || s.own.last() != nil {
		return
	}
	inUse := s.InUse()
	for _, n := range nodes {
		inUse = inUse || n.Attachments.GetConfigured()
	}
	if !inUse {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*statusWait)
	defer cancel()
	var problem, detail string
	const uptime = 0 // this comparison only looks for differences, and accepts no new proof
	if err := s.compare(ctx, uptime, nodes); errors.Is(err, errNotShared) {
		s.shared.expire()
		r := s.storeRefusal(err)
		problem, detail = r.Field, r.Message+"; "+r.Hint
	} else if err != nil && refusalIn(err) == nil { // the store could not be read, so nothing new is known
		return
	}
	for _, n := range nodes {
		store := n.Attachments
		if store == nil {
			continue
		}
		isNew := store.Problem == "" && problem != ""
		isAboutSharing := store.Problem == "not_shared" || store.Problem == "no_store"
		if isNew || isAboutSharing {
			store.Problem, store.Detail = problem, detail
		}
	}
}
