package client

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
	wirepb "raftboard/transport/pb"
)

// This file lists the features that an older cluster may lack. The client does not ask a cluster for its feature level,
// which can rise at any time. It uses a feature, and asks the table below whether a refusal means that the feature is missing.
// The plainer forms in which it then sends a command are in older_nodes_commands.go, or beside the call.

// feature is one row of the table.
type feature struct {
	name     string
	since    string // the feature level that the cluster needs, or the release that the answering node needs
	sign     sign   // how a cluster without the feature refuses it
	fallback string // what the client does instead, or noFallback
}

// noFallback says that the caller gets the refusal. Use it for a new feature, unless a refusal would lose work or leave an item held.
const noFallback = ""

// constant: the table of features, the oldest first. "Remembered" means that a featureMemory keeps the refusal.
var (
	featureRefund = &feature{name: "giving an attempt back", since: "feature level 2", sign: notActive,
		fallback: "a plain release, which uses up the attempt"}
	featurePark = &feature{name: "parking an item", since: "feature level 2", sign: notActive,
		fallback: "a worker fails the item instead"}
	featureConfirmedGrant = &feature{name: "confirming the grant to a waiting claim", since: "feature level 2", sign: notActiveOrReused,
		fallback: "the grant lasts its whole duration at once"}
	featureCompleteAndClaim = &feature{name: "completing and claiming in one command", since: "feature level 2", sign: notActive,
		fallback: "two commands; remembered"}
	featureResumeFileWait = &feature{name: "resuming a wait for files", since: "feature level 2", sign: notActiveOrReused,
		fallback: "the wait begins now"}
	featureQueueCounts = &feature{name: "counting a queue", since: "release 0.2.0", sign: notActive, // see explainUnknownQuery
		fallback: noFallback}

	featureWorkBatch = &feature{name: "a work batch", since: "feature level 3", sign: notActive,
		fallback: "a command for each operation; remembered"}
	featureAttemptLimit = &feature{name: "an attempt limit in a claim", since: "feature level 3", sign: notActive,
		fallback: "a worker claims without it, and parks only the items that it fails itself; remembered by each worker"}
	featureTimeLimit = &feature{name: "a time limit", since: "feature level 3", sign: notActive,
		fallback: noFallback}
	featurePostpone = &feature{name: "postponing an item", since: "feature level 3", sign: notActive,
		fallback: "a worker fails the item with that delay"}
	featureFileViewLimit = &feature{name: "limiting the view of a file", since: "feature level 3", sign: notActiveOrReused,
		fallback: "a view without the limit"}
	featureFileVersionCheck = &feature{name: "writing a file only at an expected version", since: "feature level 3", sign: notActive,
		fallback: "a view, and then the write"}
	featureEndingsQuery = &feature{name: "reading which leases have ended", since: "release 0.3.0", sign: unknownToNode,
		fallback: "keepalives bring that news later; the poller pauses for askAgainAfter"}
	featureResultsByKeys = &feature{name: "reading results by a list of keys", since: "release 0.3.0", sign: badRequest,
		fallback: "a read for each key"}
	featureStaleExport = &feature{name: "exporting without a majority", since: "release 0.3.0", sign: badRequest,
		fallback: "an export with a majority"}

	featureReports = &feature{name: "reporting a worker's process, logs, progress and counts", since: "feature level 4", sign: notActive,
		fallback: "nothing is reported; remembered"}
	featureAttachments = &feature{name: "attaching files", since: "feature level 4", sign: notActive,
		fallback: noFallback}
	featureJobName = &feature{name: "naming the job that posts or retries an item", since: "feature level 4", sign: notActive,
		fallback: "the command without the name"}
	featureMessageFromItem = &feature{name: "naming the item that a message comes from", since: "feature level 4", sign: notActiveOrReused,
		fallback: "replies go to the sender's name"}
	featureNextKey = &feature{name: "holding claims back while a long list of keys is steered", since: "feature level 4", sign: notActiveOrReused,
		fallback: "workers can claim between the commands"}
	featureQueueSums = &feature{name: "adding up the counts of a queue", since: "release 0.4.0", sign: unknownToNode,
		fallback: "the queue without sums"}

	featureWorkerPolicy = &feature{name: "stating a worker's policy", since: "feature level 5", sign: notActive,
		fallback: "the loop opens without it; remembered"}
	featureReleaseDetails = &feature{name: "a release with a reason, a pause or kept output", since: "feature level 5", sign: notActiveOrReused,
		fallback: "a release without them, in which the pause delays the item"}
	featureIgnoreClaimLimit = &feature{name: "a release that ignores the claim's attempt limit", since: "feature level 5", sign: notActiveOrReused,
		fallback: "a second claim lifts the limit first"}
	featureKeepFiles = &feature{name: "keeping the files of a replaced version", since: "feature level 5", sign: noTicket,
		fallback: "the files are uploaded again"}
	featureSteps = &feature{name: "storing a job's steps", since: "feature level 5", sign: notActive,
		fallback: noFallback}
	featureStallTrigger = &feature{name: "a trigger on stalled", since: "feature level 5", sign: unknownEvent,
		fallback: noFallback}
	featureQueueFeeders = &feature{name: "counting the items that feed a queue through triggers", since: "release 0.5.0", sign: unknownToNode,
		fallback: "the queue without feeders"}
	featureViewForJob = &feature{name: "a view for one job of a worker", since: "release 0.5.0", sign: sign{field: "request/view"},
		fallback: "a view that also has the caller's own writes"}

	featureAddedCounts = &feature{name: "marking a count as a sum of additions", since: "feature level 6", sign: notActive,
		fallback: "plain totals"}
	featureDiskLimit = &feature{name: "leaving an item to workers with another disk", since: "feature level 6", sign: notActiveOrReused,
		fallback: "the item is postponed"}
	featureFailureKind = &feature{name: "a failure with a kind or kept output", since: "feature level 6", sign: notActiveOrReused,
		fallback: "a failure without them"}
	featureFinishesWork = &feature{name: "storing finished work past a budget", since: "feature level 6", sign: notActiveOrReused,
		fallback: "the loop opens without asking for it"}
	featureRepeatedStep = &feature{name: "recording that a step's name was used twice", since: "feature level 6", sign: notActive,
		fallback: "only the worker warns"}
	featureWaits = &feature{name: "suspending a job", since: "feature level 6", sign: notActive,
		fallback: noFallback}
	featureRetryFor = &feature{name: "retrying for a time", since: "feature level 6", sign: notActive,
		fallback: noFallback}
	featureWaitsQuery = &feature{name: "reading waits and children", since: "release 0.6.0", sign: unknownToNode,
		fallback: "there are none"}
)

// sign describes the refusals which mean that a feature is missing.
type sign struct {
	codes []boardpb.Code // the refusal has one of these; without any, its code does not matter
	field string         // the refusal names this field; with "", its field does not matter
}

// constant: the signs that the table uses.
var (
	notActive = sign{codes: []boardpb.Code{boardpb.Code_CODE_NOT_ACTIVE}}
	// An earlier try under the same identity may have fallen back before the level rose. The board then remembers
	// the plainer command, and refuses the full one as a reuse of that identity.
	notActiveOrReused = sign{codes: []boardpb.Code{boardpb.Code_CODE_NOT_ACTIVE, boardpb.Code_CODE_REQUEST_ID_REUSED}}
	// An older node may take a query or a field that it does not know for the caller's mistake.
	badRequest    = sign{codes: []boardpb.Code{boardpb.Code_CODE_BAD_REQUEST}}
	unknownToNode = sign{codes: []boardpb.Code{boardpb.Code_CODE_NOT_ACTIVE, boardpb.Code_CODE_BAD_REQUEST}}
	unknownEvent  = sign{codes: badRequest.codes, field: "event"}
	noTicket      = sign{codes: []boardpb.Code{boardpb.Code_CODE_NOT_FOUND}, field: "ticket"}
)

// missingIn tells whether the error of a call that used the feature says that the cluster lacks it.
func (f *feature) missingIn(err error) bool {
	if err == nil {
		return false
	}
	isCode := func(code boardpb.Code) bool { return errors.Is(err, codeError(code)) }
	if len(f.sign.codes) > 0 && !slices.ContainsFunc(f.sign.codes, isCode) {
		return false
	}
	return f.sign.field == "" || resultOf(err).GetField() == f.sign.field
}

// refusedIn is missingIn for a Result, which may be nil.
func (f *feature) refusedIn(res *boardpb.Result) bool {
	return f.refusedWith(res.GetCode()) && (f.sign.field == "" || res.GetField() == f.sign.field)
}

// refusedWith compares only the code of a refusal, which is enough for a sign without a field.
func (f *feature) refusedWith(code boardpb.Code) bool {
	return len(f.sign.codes) == 0 || slices.Contains(f.sign.codes, code)
}

// askAgainAfter is how long the client does without a remembered feature. The feature level may rise while a worker runs.
const askAgainAfter = time.Minute

// featureMemory remembers what the cluster has said about features, so that frequent calls are not each refused first.
// Each Board and each worker has one. The zero value is ready for use.
type featureMemory struct {
	mu        sync.Mutex
	refusedAt map[*feature]time.Time

	// hasRefusals lets lacks skip the lock in the usual case that nothing was refused.
	hasRefusals atomic.Bool
	hasReports  atomic.Bool // the cluster has accepted featureReports, so a report is safe on any command
}

func (m *featureMemory) noteMissing(f *feature) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.refusedAt == nil {
		m.refusedAt = map[*feature]time.Time{}
	}
	m.refusedAt[f] = time.Now()
	m.hasRefusals.Store(true)
}

// lacks tells whether the cluster has refused a feature within askAgainAfter.
func (m *featureMemory) lacks(f *feature) bool {
	if !m.hasRefusals.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	at, refused := m.refusedAt[f]
	return refused && time.Since(at) < askAgainAfter
}

// learnOfReports takes the answer to a command that needs featureReports.
func (m *featureMemory) learnOfReports(res *boardpb.Result) {
	if res.GetOutcome() == boardpb.Outcome_OUTCOME_OK {
		m.hasReports.Store(true)
	} else if featureReports.refusedIn(res) {
		m.noteMissing(featureReports)
	}
}

// The next two functions recognise a feature from an ordinary answer, without a refusal.

// isBelowLevel3 recognises a cluster that does not support an item's After and Assignee. It looks for the memory budget, which came
// with the same level.
func isBelowLevel3(board *wirepb.DescribeAnswer) bool {
	return board.GetRoom() == nil || board.Room.BudgetBytes == nil
}

// announcesMembers tells whether a node tells its open sessions of new members. Release 0.5.0, whose highest
// feature level is 5, was the first to do so.
func announcesMembers(node *boardpb.Node) bool { return node.MaxLevel >= 5 }

// The next two functions recognise a case from a text, because no field shows it.

// wasPostponed tells whether a released attempt was postponed, and not simply given back. No field of the record says so. Refunded
// is true in both cases, and exists only from feature level 6 on. The delay is no longer stored once it is over. The prefixes of the
// reason are safe to rely on, because the state machine writes them and so cannot change them.
func wasPostponed(released *boardpb.Previous) bool {
	return strings.HasPrefix(released.Reason, leaseinfo.RetryAfter) || strings.HasPrefix(released.Reason, leaseinfo.WorkerRests)
}

// delayedInsteadOfPaused recognises the answer to a release that submitReleases has sent without its pause. That function
// writes the message itself, because an older cluster answers as it does for any delay.
func delayedInsteadOfPaused(res *boardpb.Result) bool { return res.GetMessage() == notPaused }

// An older node cannot name a feature that it has never heard of, so the client rewords these refusals.

// explain puts the feature and what it needs in front of a refusal of it, and leaves any other Result alone.
func (f *feature) explain(res *boardpb.Result) {
	if f.refusedIn(res) {
		res.Message = f.name + " needs " + f.since + ": " + res.Message
	}
}

// explainUnknownQuery corrects the refusal of a node that does not know a query, and so finds none in the request.
func explainUnknownQuery(req *wirepb.ReadRequest, res *boardpb.Result) {
	if res.Field == "query" && req.Query != nil {
		res.Code, res.Message = boardpb.Code_CODE_NOT_ACTIVE, "this node is older than the client and does not know this query"
		res.Hint = "upgrade the nodes, or use an older client"
	}
}

// explainUnknownEvent corrects the answer of a node that is too old for a trigger on stalls. Such a node advises an upgrade
// for a field that it does not know, but takes an unknown event for the caller's mistake.
func explainUnknownEvent(cmd *boardpb.Command, res *boardpb.Result) *boardpb.Result {
	if featureStallTrigger.refusedIn(res) && cmd.GetTriggerAdd().GetEvent() == boardpb.TriggerEvent_TRIGGER_EVENT_STALLED {
		res.Code, res.Message = boardpb.Code_CODE_NOT_ACTIVE, "this node is too old for a trigger on stalled, which needs feature level 5"
		res.Hint = "upgrade the nodes"
	}
	return res
}
