package board

import (
	"reflect"

	boardpb "raftboard/fsm/pb"
)

// constant: the one list of operations. Its order does not matter.
var operations = byMessage(
	leadOp, tickOp, levelOp, nodePutOp, nodeDropOp, clusterSetOp,
	boardCreateOp, boardSetOp, boardCompactOp, boardDeleteOp, boardForkOp, boardCloseOp,
	restorePartOp, boardRestoreOp, credentialPutOp, credentialRevokeOp, forgetLanesOp,
	loopOpenOp, loopKeepaliveOp, loopCloseOp, executionBeginOp,
	setOp, appendOp, deleteOp, txnOp, reportConflictOp, invalidateOp, receiptsOp,
	claimOp, claimNextOp, heartbeatOp, releaseOp, completeOp, failOp,
	reopenOp, forceReleaseOp, unparkOp, waitCancelOp, enqueueOp, purgeOp, workBatchOp,
	eraseOp, scrubOp,
	cancelItemsOp, retryItemsOp, editItemsOp, queueSetOp,
	triggerAddOp, triggerRemoveOp, scheduleDueOp,
	reportOp, reviewOp, movePointerOp, storeStepsOp, addCountsOp, lendBudgetOp, waitForOp, repeatChildrenOp,
	scopeLeaseOp, emitOp,
	uploadBeginOp, uploadEndOp, attachmentSweepOp,
	lockPathsOp, unlockPathsOp, markReadOp,
	phaseDefineOp, phaseLockOp, phaseRenewOp, phaseUnlockOp, phaseWriteOp, phaseCompleteOp,
	phaseReopenOp, phaseResolveOp, phaseSettleOp,
	postOp, commitDeltaOp, notePresentOp, dropConversationOp, importWatermarksOp, postDigestOp, archiveMessagesOp,
	fileViewOp, fileCreateOp, fileStrReplaceOp, fileInsertOp, fileAppendOp, fileDeleteOp,
	fileRenameOp, fileNoticeOp, fileInstructionsOp, fileWaitOp, memberStartOp, memberEndOp,
)

var noOp = newOp(operation[*boardpb.TxnOp]{role: writers}) // constant: stands in where no operation is set

func byMessage(list ...*descriptor) map[reflect.Type]*descriptor {
	index := make(map[reflect.Type]*descriptor, len(list))
	for _, d := range list {
		index[d.message] = d
	}
	return index
}
