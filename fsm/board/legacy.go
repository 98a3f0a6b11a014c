package board

import (
	"cmp"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// leveled is a Txn or a Board.
type leveled interface{ AtLevel(level uint32) bool }

// Rules that ended with level 7.

// removedItemsTakeLateWork tells whether an attempt at a deleted or purged item may store partial work once its key is in use again.
func removedItemsTakeLateWork(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// onlyOwnersWriteNotes tells whether not even an administrator may correct the review note of another's attempt.
func onlyOwnersWriteNotes(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// refusalsNameAnyDependent tells whether a limited credential that deletes a needed item is told which items need it.
func refusalsNameAnyDependent(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// hashesLackSubject tells whether a remembered result has only a hash of its command's body, which is never cleared.
func hashesLackSubject(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// LoopsShareNews tells whether a loop has no read position in the news, so that only one loop of a name hears each piece.
func LoopsShareNews(in leveled) bool { return !in.AtLevel(state.Level7) }

// repeatsRestateReports tells whether the repeat of a command stores the progress and totals of its reports again.
func repeatsRestateReports(in leveled) bool { return !in.AtLevel(state.Level7) }

// resumedWaitsNeedNoRoom tells whether an interrupted wait takes in any number of items when its job asks again.
func resumedWaitsNeedNoRoom(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// reviewsHaveNoDefaultLimit tells whether a board without max_rounds lets jobs send a result back without end.
func reviewsHaveNoDefaultLimit(b withSettings) bool { return !b.AtLevel(state.Level7) }

// handsOnOutdatedResults tells whether an outdated result is handed on with a warning, so that it holds nothing up and nobody can accept it.
func handsOnOutdatedResults(b *state.Board) bool { return !b.AtLevel(state.Level7) }

// waitsKeepSentBackResults tells whether a job's wait keeps a result that was sent back, without marking the job as outdated.
func waitsKeepSentBackResults(b *state.Board) bool { return !b.AtLevel(state.Level7) }

// renewedWaitsKeepLaterWork tells whether a job keeps the steps and children that it made after a wait, although that wait begins anew.
func renewedWaitsKeepLaterWork(b *state.Board) bool { return !b.AtLevel(state.Level7) }

// rerunsMayDiffer tells whether a job that runs again may post other children than before, so that no child records when it was reached.
func rerunsMayDiffer(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// everyDoneItemIsWork tells whether a done item without an attempt is an ordinary item, and not a signal.
func everyDoneItemIsWork(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// reviewersNeedJobWaits tells whether a job that sends a result back counts as its reviewer only on a board where jobs wait.
func reviewersNeedJobWaits(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// whyOldResult makes the row about a result that a wait still has; see waitsKeepSentBackResults.
func whyOldResult(l *boardpb.Lease, a *boardpb.Awaited) WhyRow {
	row := WhyRow{What: "outdated", About: fmt.Sprintf("its wait %q keeps a result of %s that was sent back", a.Name, a.Item)}
	if l.State != held && !l.Cancelled { // otherwise the suggested command would be refused
		row.Wording = hint.New("{retry-afresh $key}", l.Key)
	}
	return row
}

// Reopen makes a done item claimable again. Only old logs and clients have this operation, which retry has replaced.
func Reopen(x *state.Txn, o *boardpb.Reopen) *boardpb.Result {
	return requeueOne(x, o.Key, boardpb.ItemStatus_ITEM_STATUS_DONE, o.IfGeneration)
}

// Rules that ended with level 6.

// forgetsUnfitWork tells whether a full board keeps no note of the work that it refused, and so admits a worker that will lose that work again.
func forgetsUnfitWork(in leveled) bool { return !in.AtLevel(state.Level6) }

// dropsOldestAttempt tells whether a full list of attempts always loses its oldest, and no attempt in it is marked as refunded.
func dropsOldestAttempt(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// grantsOmitNoSteps tells whether a grant leaves it to the worker to find out that the item has no saved steps.
func grantsOmitNoSteps(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// parkReasonCountsAllAttempts tells whether the reason for parking also counts the attempts from before the item was reopened.
func parkReasonCountsAllAttempts(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// forgetsFinishedWork tells whether an item keeps no record of the host that has its finished work.
func forgetsFinishedWork(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// repostTakesNextListsCount tells whether a list that is posted again wrongly replaces the count of the next list, or 0, instead of its own.
func repostTakesNextListsCount(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// crashesGoUnrecorded tells whether a job whose worker vanishes ends like any other lease, without being marked as crashed.
func crashesGoUnrecorded(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// hashesAllBodiesAlike tells whether a long command is hashed with SHA-256 like a short one, so that there is no second hash to try.
func hashesAllBodiesAlike(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// countsNoRounds tells whether the board does not count how often jobs send a result back.
func countsNoRounds(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// ignoresRepeatedSteps tells whether a result gets no warning although its job has used one name for two steps.
func ignoresRepeatedSteps(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// Rules that ended with level 5.

// reattachingNeedsTickets tells whether a set needs tickets even for the files of the version that it replaces.
func reattachingNeedsTickets(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// answersLackMarks tells whether an answer never asks its node to mark what rests on invalidated records.
func answersLackMarks(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// postsForgetParent tells whether a child does not record who posted the first item in its chain of parents.
func postsForgetParent(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// obstaclesKeepTheirPaths tells whether a request for a whole line of landings is told the exact paths of the locks below that line.
func obstaclesKeepTheirPaths(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// cancelLeavesReview tells whether cancelling an item that nobody holds leaves its review record as it is.
func cancelLeavesReview(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// depthIgnoresCitations tells whether a write takes no depth from a finished item that it cites.
func depthIgnoresCitations(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// retriesKeepDepth tells whether a retried item keeps its depth, whichever job retries it.
func retriesKeepDepth(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// causeNeedsVersion tells whether a job has to name the version in order to cite the removed record that triggered its item.
func causeNeedsVersion(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// grantsOmitDeletedCause tells whether a grant does not say that the version which triggered its item was deleted.
func grantsOmitDeletedCause(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// redoOnlyCancelsAttempt tells whether redoing a held item leaves its depth alone, and does not mark its attempt as stopped.
func redoOnlyCancelsAttempt(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// batchesMixBudgets tells whether one job may get items that are under different budgets.
func batchesMixBudgets(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// Rules that ended with level 4.

// marksReadOnlyInOrder tells whether a name has only a read position, and no set of later messages that it has read.
func marksReadOnlyInOrder(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// knowsNoWorkers tells whether loops do not say which worker they belong to, so that nobody can tell who serves an item.
func knowsNoWorkers(b *state.Board) bool { return !b.AtLevel(state.Level4) }

// listsShareOneCount tells whether an item has one count of expected dependents, the highest that any list has named.
func listsShareOneCount(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// editsLeaveEarlierWork tells whether a new input leaves the work of earlier attempts as if it had been made from that input.
func editsLeaveEarlierWork(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// restoresDelaysByWallTime tells whether a restore works out each delay anew, with restoredDelay.
func restoresDelaysByWallTime(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// checksCyclesPerItem tells whether a post searches for a cycle after each item, instead of once for all.
func checksCyclesPerItem(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// callsEveryPurgeOld tells whether the answer for an unknown key says that any purge of it was long ago.
func callsEveryPurgeOld(b *state.Board) bool { return !b.AtLevel(state.Level4) }

// holdersHaveNoReserve tells whether a full board refuses what a job stores before its result, like any other write.
func holdersHaveNoReserve(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// invalidatingNeedsWholeBoard tells whether a credential for some keys cannot invalidate even their versions.
func invalidatingNeedsWholeBoard(cluster *boardpb.ClusterRecord) bool {
	return cluster.Level < state.Level4
}

// restoredDelay is when the delay that an item was posted or edited with ends in this cluster's board time, or 0.
// Only wall time connects the two clusters. The pause after a failed attempt is over. This is the rule below feature level 4.
func restoredDelay(x *state.Txn, l *boardpb.Lease) int64 {
	posted := inputHeader(x, l)
	lostByAttempt := l.Attempts > 0 && triedItemsLoseDelay(x)
	if l.DelayMs == 0 || lostByAttempt || posted == nil {
		return 0
	}
	if left := l.DelayMs - max(0, x.Wall()-posted.WallMs); left > 0 {
		return x.T() + left
	}
	return 0
}

// Rules that ended with level 3.

// postsOverFinishedClaims tells whether a set may post an item that can never run, because its key was claimed by name and finished.
func postsOverFinishedClaims(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// postsSkipHeldKeys tells whether a post skips a key that somebody holds by name as if it were an existing item.
func postsSkipHeldKeys(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// finishedClaimsEqualAnyItem tells whether a post counts a key that was claimed and finished without a post as the same item.
func finishedClaimsEqualAnyItem(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// differingRowsCountAsPosted tells whether a list's row counts as posted although its key holds a different item, so that no row comes late.
func differingRowsCountAsPosted(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// listsMatchByIDAlone tells whether a list resumes an earlier one with the same id, even if their lengths differ.
func listsMatchByIDAlone(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// replacingDropsHistory tells whether a write that replaces a value on a full board drops all earlier versions of its key.
func replacingDropsHistory(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// closeCountsUnconfirmedGrants tells whether a grant that nobody has confirmed uses up an attempt when its loop closes.
func closeCountsUnconfirmedGrants(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// endingsLackRev tells whether a loop is not told at which rev it lost a lease.
func endingsLackRev(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// secondWaiterConfirmsGrant tells whether a waiting claim confirms the grant that another waiting claim of its loop has got.
func secondWaiterConfirmsGrant(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// grantsStoreNoLimits tells whether a lease holds neither the limits of its claim nor the attempt from which they count.
func grantsStoreNoLimits(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// locksOutlastWrites tells whether making room for a write never removes the record of the claim that the write is for.
func locksOutlastWrites(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// endedLockLeavesLoop tells whether a silent loop stays although its last lease, a lock, has ended with the work that it was for.
func endedLockLeavesLoop(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// timeoutsOmitNestedItems tells whether a claim that finds nothing is not told of the ready items nested below its pattern.
func timeoutsOmitNestedItems(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// losesInputsSilently tells whether the board may drop an item's input, and reports no such loss.
func losesInputsSilently(in leveled) bool { return !in.AtLevel(state.Level3) }

// deletesNeededResults tells whether a result can be deleted although unfinished items need it.
func deletesNeededResults(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// requeueIgnoresCycles tells whether an item may go back into the queue although it then waits for itself.
func requeueIgnoresCycles(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// requeueLeavesNoRecord tells whether a requeued item keeps its first delay, and neither it nor its last holder learns who sent it back.
func requeueLeavesNoRecord(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// restoresHaveFixedLimit tells whether state.MaxRestoreBytes limits a restore, instead of the memory budget.
func restoresHaveFixedLimit(s *state.State) bool { return !s.AtLevel(state.Level3) }

// triedItemsLoseDelay tells whether a restore ends the delay of every item that has had an attempt.
func triedItemsLoseDelay(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// onlyCapsLimitMemory tells whether only each board's own cap limits what the cluster holds.
func onlyCapsLimitMemory(s *state.State) bool { return !s.AtLevel(state.Level3) }

// refusalsBecomeTimeouts tells whether a wait that runs out answers with a timeout even if the claim has met an error.
func refusalsBecomeTimeouts(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// servesOnlyFreeKeys tells whether a waiting claim is run again only by serveFreeKeys, and so waits on after its own loop has got the key.
func servesOnlyFreeKeys(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// strandedClaimsWaitOn tells whether a claim goes on waiting after its item was deleted, or after new settings have ruled it out.
func strandedClaimsWaitOn(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// waitsMayGetSomeKeys tells whether a waiting claim of several keys may keep the first ones although a later one is refused.
func waitsMayGetSomeKeys(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// serveFreeKeys is Serve below feature level 3: it answers the claims that wait for some keys. Unlike Serve, it goes on
// to the next key as soon as one is held. If it reaches the limit on grants, it returns the keys that it has not served.
func serveFreeKeys(x *state.Txn, keys []string) (rest []string) {
	if len(keys) > 1 && !servesKeysUnsorted(x) {
		changed := make([]state.ChangedLease, len(keys))
		for i, key := range keys {
			changed[i] = state.ChangedLease{Key: key, Lease: x.Lease(key)}
		}
		keys = byUrgency(changed)
	}
	var patterns []state.Pattern // those that claims wait for
	patternsStale := true
	many := len(keys) > manyKeys
	grants := 0
	for i, key := range keys {
		if grants == state.GrantsPerCommit {
			return keys[i:]
		}
		if many && !x.AwaitedByName(key) {
			if patternsStale {
				patterns = awaitedPatterns(x)
				patternsStale = false
			}
			// Skip a key that is not in the queue (its position is 0), or that no awaited pattern matches.
			if x.Lease(key).GetQueuePos() == 0 || !slices.ContainsFunc(patterns, func(p state.Pattern) bool { return p.Match(key) }) {
				continue
			}
		}
		x.Waiting(key, func(w *boardpb.Wait) bool {
			l := x.Lease(key)
			if l.GetState() == held {
				return false
			}
			// A claim of a pattern's next item (w.Next) can take the key only if the key is in the queue and matches.
			if w.Next != nil && (l.GetQueuePos() == 0 || !matches(w.Next.Pattern, key)) {
				return true
			}
			if attempt(x, w, key) {
				grants++
				patternsStale = true // the grant has ended a wait
			}
			return true
		})
	}
	return nil
}

// Above manyKeys keys, serveFreeKeys first compares each key with the distinct patterns of the waits. That changes no
// answer. It keeps the cost of a large post from growing with its items times the idle workers.
const manyKeys = 16

func awaitedPatterns(x *state.Txn) (patterns []state.Pattern) {
	seen := map[string]bool{}
	for _, w := range x.WaitsOf("") { // "" stands for all loops
		if w.Next != nil && !seen[w.Next.Pattern] {
			p, _ := state.ParsePattern(w.Next.Pattern)
			patterns = append(patterns, p)
			seen[w.Next.Pattern] = true
		}
	}
	return patterns
}

// CheckOldCap returns the refusal that feature levels 1 and 2 give to a command for which exceedsOldCap is true, or nil.
func CheckOldCap(c *boardpb.Command) *boardpb.Result {
	if s := cmp.Or(c.GetBoardCreate().GetSettings(), c.GetBoardSet().GetSettings()); exceedsOldCap(s) {
		return Explain(bad("max_board_bytes", "%d, at most %d", s.MaxBoardBytes, state.MaxBoardBytes))
	}
	return nil
}

// Rules that ended with level 2.

// onceConflictsLookOrdinary tells whether a conflict on a key that is written once does not say that no version will do.
func onceConflictsLookOrdinary(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// appendsAreUnmarked tells whether a version that was appended outside an append namespace looks like one that was set.
func appendsAreUnmarked(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// expiryCountsUnconfirmedGrants tells whether a grant that nobody has confirmed uses up an attempt when it expires.
func expiryCountsUnconfirmedGrants(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// loopsHearFewEndings tells whether a loop hears of only the last state.MaxUntold leases that it has lost.
func loopsHearFewEndings(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// endingsAreRepeated tells whether every answer reports a lost lease until the loop acknowledges it.
func endingsAreRepeated(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// countsNoLateHolders tells whether the holder of an expired lease is counted as alive only when an answer reports the ending.
func countsNoLateHolders(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// refusalsOmitEnding tells whether the refusal of an old generation does not say how that lease ended.
func refusalsOmitEnding(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// refusesDespiteLapsedKey tells whether a count of idempotency keys at its limit refuses a new key even if the oldest has lapsed.
func refusesDespiteLapsedKey(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// hasNoLanes tells whether the idempotency key of a lane is an ordinary one.
func hasNoLanes(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// parksOnlyAtLimit tells whether only the limit on attempts parks an item, so that no answer says after which attempt it did.
func parksOnlyAtLimit(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// keepsFirstPartials tells whether a full list of partial work keeps its first entries instead of the newest.
func keepsFirstPartials(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// endedLoopsFillLimit tells whether a board at its limit of loops refuses a new one although it could drop one that has ended.
func endedLoopsFillLimit(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// compactsAtOnce tells whether a compaction takes a single commit, however much it drops.
func compactsAtOnce(s *state.State) bool { return !s.AtLevel(state.Level2) }

// restoresAtOnce tells whether a restore builds its board in a single log entry, however large it is.
func restoresAtOnce(s *state.State) bool { return !s.AtLevel(state.Level2) }

// closedBoardsKeepCounting tells whether a command on a closed board still changes its counters and remembered answers.
func closedBoardsKeepCounting(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// membersAreNeverGone tells whether a running member is not marked as gone when its loops end.
func membersAreNeverGone(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// digestsHaveNoReserve tells whether a full board refuses a digest like any other write.
func digestsHaveNoReserve(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// fileRefusalsLackReason tells whether the note of a file write that was refused without a code looks like that of an accepted one.
func fileRefusalsLackReason(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// claimsScanInOrder tells whether a claim by pattern looks at a bounded number of items in the order of the queue, with scanNext.
func claimsScanInOrder(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// timeoutsCountWholeNamespaces tells whether a claim that finds nothing gets the counts of whole namespaces, whatever its pattern covers.
func timeoutsCountWholeNamespaces(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// grantsOmitInputs tells whether a grant does not say where the item's input and the results that it needs are.
func grantsOmitInputs(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// remembersEveryKey tells whether every key that was ever written leaves a trace.
func remembersEveryKey(b *state.Board) bool { return !b.AtLevel(state.Level2) }

// readNotesOmitReaders tells whether the note of some reads does not say who read whom.
func readNotesOmitReaders(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// servesKeysUnsorted tells whether waiting claims get keys in the order in which they come, instead of the most urgent first.
func servesKeysUnsorted(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// scanNext is the rule of feature level 1: it looks at ClaimScan items, and says where to go on.
func scanNext(x *state.Txn, o *boardpb.ClaimNext, p state.Pattern, spaces []*state.Space) *boardpb.Result {
	q := newQueue(x, spaces, o.After)
	for range state.ClaimScan {
		space, key := q.pop()
		if key == "" {
			return nothing(x, p, spaces, 0) // the whole queue was seen
		}
		if p.Match(key) {
			return grant(x, space, key, x.Lease(key), o.DurationMs)
		}
	}
	return nothing(x, p, spaces, q.at)
}

// queue is the queues of several namespaces as one, in the order of their positions,
// which are those of the board.
type queue struct {
	x      *state.Txn
	spaces []*state.Space
	pos    []uint64 // the next item of each; 0: none
	key    []string
	at     uint64 // of the item taken last
}

func newQueue(x *state.Txn, spaces []*state.Space, after uint64) *queue {
	q := &queue{x: x, spaces: spaces, pos: make([]uint64, len(spaces)), key: make([]string, len(spaces))}
	for i, s := range spaces {
		q.pos[i], q.key[i] = x.NextQueued(s, after)
	}
	return q
}

// pop takes the first item; an empty key says that there is none.
func (q *queue) pop() (*state.Space, string) {
	first := -1
	for i, pos := range q.pos {
		if pos > 0 && (first < 0 || pos < q.pos[first]) {
			first = i
		}
	}
	if first < 0 {
		return nil, ""
	}
	key := q.key[first]
	q.at = q.pos[first]
	q.pos[first], q.key[first] = q.x.NextQueued(q.spaces[first], q.at)
	return q.spaces[first], key
}
