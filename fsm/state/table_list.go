package state

import boardpb "raftboard/fsm/pb"

// constant: the one list of tables, which commit, discard, publish, export, load and fork walk.
// Its order is that of the records in a snapshot, so a new table goes at the end.
//
// The arguments of plain are the table, its field (or "arm") in SnapshotRecord, the function that gives a record's key, the function
// that hashes a record, and a descriptor. The descriptor has the functions that replace the usual ones; the key or the hash is nil
// where these replacements make it needless. Without a fork function, a fork of a board starts with the table empty.
// withValues is like plain, but in place of the key it takes a function that makes the whole message, with its large value.
// custom is for a table whose values are not single snapshot records.
var tables, tableByArm = listTables(
	entryTable.custom(descriptor{commit: (*Txn).commitKeys, export: exportKeys, fork: (*forking).keys}),       // the Loader gathers a key's versions itself
	leaseTable.custom(descriptor{commit: (*Txn).commitLeases, export: exportLeases, fork: (*forking).leases}), // and a lease's states too
	plain(loopTable, "loop", nil, nil, descriptor{commit: (*Txn).commitLoops, load: loadLoop}),
	windowTable.custom(descriptor{commit: (*Txn).commitAnswers, export: exportWindows}),
	keptTable.custom(descriptor{commit: (*Txn).commitKept, export: exportKept, load: loadKept}, "kept"),
	plain(conflictTable, "conflict", (*boardpb.ConflictCount).GetKey, (*encoder).conflict, descriptor{}),
	plain(rateTable, "note_rate", (*boardpb.NoteRate).GetPrincipal, (*encoder).noteRate, descriptor{}),
	plain(markTable, "invalidation", (*boardpb.Invalidation).GetRef, (*encoder).invalidation, descriptor{commit: (*Txn).commitMarks, fork: (*forking).marks}),
	plain(floorTable, "floor", (*boardpb.Floor).GetKey, (*encoder).floor, descriptor{}),
	withValues(partTable, "restore_part", storedPart.whole, (*encoder).restorePart, descriptor{commit: (*Txn).commitParts, load: loadPart}),
	plain(readerTable, "readers", (*boardpb.Readers).GetRef, (*encoder).readers, descriptor{}),
	plain(pairTable, "read_pair", keyOfPair, (*encoder).readPair, descriptor{}),
	plain(usageTable, "usage", (*boardpb.Usage).GetPattern, (*encoder).usage, descriptor{commit: (*Txn).commitUsage, fork: (*forking).openLists}),
	plain(waitTable, "wait", nil, nil, descriptor{commit: (*Txn).commitWaits, load: loadWait}),
	phaseTable.custom(descriptor{commit: (*Txn).commitPhases, export: exportPhases, load: loadPhase, fork: (*forking).phases}, "phase", "phase_state"),
	phaseDataTable.custom(descriptor{commit: (*Txn).commitPhaseData, export: exportPhaseData, load: loadPhaseData, fork: (*forking).phaseData}, "phase_data"),
	plain(disputeTable, "phase_conflict", keyOfDispute, (*encoder).phaseConflict, descriptor{fork: (*forking).disputes}),
	plain(executionTable, "execution", byNumber((*boardpb.Execution).GetRev), (*encoder).execution, descriptor{fork: (*forking).executions}),
	plain(pastPhaseTable, "past_phase", keyOfPastPhase, (*encoder).pastPhase, descriptor{fork: (*forking).pastPhases}),
	plain(auditTable, "audit", byNumber((*boardpb.AuditRecord).GetNumber), (*encoder).audit, descriptor{}),
	plain(messageTable, "posted", nil, nil, descriptor{commit: (*Txn).commitMessages, load: loadMessage, fork: (*forking).messages}),
	plain(watermarkTable, "watermark", keyOfWatermark, (*encoder).watermark, descriptor{}),
	plain(fileTable, "file", byNumber((*boardpb.File).GetNumber), (*encoder).file, descriptor{commit: (*Txn).commitFiles, fork: (*forking).files}),
	plain(fileChangeTable, "file_change", byNumber((*boardpb.FileChange).GetNumber), (*encoder).fileChange, descriptor{fork: (*forking).fileChanges}),
	plain(seenTable, "file_seen", (*boardpb.FileSeen).GetLoop, (*encoder).fileSeen, descriptor{}),
	plain(memberTable, "member", (*boardpb.Member).GetName, (*encoder).member, descriptor{}),
	plain(jobTable, "job", func(*boardpb.Job) string { return jobKey }, (*encoder).job, descriptor{}),
	withValues(sparedTable, "spared", (*packed).entry, (*encoder).spared, descriptor{commit: (*Txn).commitSpared, load: loadSpared, fork: (*forking).spared}),
	plain(removedTable, "removed", func(*boardpb.Removed) string { return removedKey }, (*encoder).removed, descriptor{fork: (*forking).removed}),
	plain(ruleTable, "queue_rule", nil, (*encoder).rule, descriptor{commit: (*Txn).commitRules, load: loadRule, fork: (*forking).rules}),
	plain(followUpTable, "follow_up", idOfFollowUp, (*encoder).followUp, descriptor{commit: (*Txn).commitFollowUps}), // a fork counts its items anew
	plain(steeredTable, "steered", (*boardpb.Steered).GetId, (*encoder).steered, descriptor{}),
	plain(triggerTable, "trigger", (*boardpb.Trigger).GetName, (*encoder).trigger, descriptor{commit: (*Txn).commitTriggers, fork: (*forking).triggers}),
	plain(firingTable, "firing", keyOfFiring, (*encoder).firing, descriptor{commit: (*Txn).commitFirings, fork: (*forking).firings}),
	plain(logTable, "attempt_log", idOfLog, (*encoder).attemptLog, descriptor{commit: (*Txn).commitLogs}),
	plain(countsTable, "item_counts", idOfCounts, (*encoder).itemCounts, descriptor{commit: (*Txn).commitCounts, fork: (*forking).runCounts}),
	plain(streakTable, "failure_streak", (*boardpb.FailureStreak).GetWorker, (*encoder).failureStreak, descriptor{}),
	plain(reviewTable, "item_review", (*boardpb.ItemReview).GetKey, (*encoder).itemReview, descriptor{commit: (*Txn).commitReviews, fork: (*forking).reviews}),
	plain(pointerTable, "pointer", (*boardpb.Pointer).GetName, (*encoder).pointer, descriptor{commit: (*Txn).commitPointers, fork: (*forking).pointers}),
	plain(uploadTable, "upload", (*boardpb.Upload).GetId, (*encoder).upload, descriptor{commit: (*Txn).commitUploads}),
	plain(storedFileTable, "stored_file", (*boardpb.StoredFile).GetSha256, (*encoder).storedFile, descriptor{commit: (*Txn).commitStoredFiles}),
	plain(runsTable, "pattern_runs", (*boardpb.PatternRuns).GetPattern, (*encoder).patternRuns, descriptor{commit: (*Txn).commitRuns, fork: (*forking).patternRuns}),
	plain(ancestryTable, "ancestry", (*boardpb.Ancestry).GetRef, (*encoder).ancestry, descriptor{commit: (*Txn).commitAncestry, fork: (*forking).ancestry}),
	plain(turnTable, "group_turn", (*boardpb.GroupTurn).GetId, (*encoder).groupTurn, descriptor{fork: (*forking).turns}), // written by storeTurn
	withValues(jobStepTable, "job_step", storedStep.whole, (*encoder).jobStep, descriptor{commit: (*Txn).commitJobSteps, load: loadJobStep, fork: (*forking).jobSteps}),
	plain(jobWaitTable, "job_wait", idOfJobWait, (*encoder).jobWait, descriptor{commit: (*Txn).commitJobWaits, fork: (*forking).jobWaits}),
	plain(awaitedTable, "awaited", idOfAwaited, (*encoder).awaited, descriptor{commit: (*Txn).commitAwaited, fork: (*forking).awaited}),
	plain(askedTable, "asked_keys", idOfAskedKeys, (*encoder).askedKeys, descriptor{fork: (*forking).askedKeys}),
	plain(sweepTable, "expiry_sweep", func(*boardpb.ExpirySweep) string { return sweepKey }, (*encoder).expirySweep, descriptor{}),
	groupRuleRecords(),
	leaseScopeRecords(),
	pieceRecords(),
)
