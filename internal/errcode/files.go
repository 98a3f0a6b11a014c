package errcode

import boardpb "raftboard/fsm/pb"

// NeedsSetup reports that the transfer of an attached file was refused because the cluster is not
// set up for files. Unlike an outage, that does not end by itself, so a job whose item was
// postponed for it would be run again for ever.
func NeedsSetup(r *boardpb.Result) bool {
	return r.GetCode() == boardpb.Code_CODE_NOT_ACTIVE || LacksStore(r)
}

// HoldsUpFiles reports that a transfer was refused for a temporary reason, which is no fault of the
// file.
func HoldsUpFiles(r *boardpb.Result) bool {
	code := r.GetCode()
	outage := code == boardpb.Code_CODE_STORE_UNAVAILABLE && !NeedsSetup(r)
	noRoom := code == boardpb.Code_CODE_LIMIT_ATTACHMENTS || code == boardpb.Code_CODE_LIMIT_BOARD_BYTES
	return outage || noRoom
}

// LacksStore tells that no node has been given a store for attached files.
func LacksStore(r *boardpb.Result) bool {
	return r.GetCode() == boardpb.Code_CODE_STORE_UNAVAILABLE && r.Field == "no_store"
}

// HasWrongStore tells that the nodes do not all see the store with the cluster's files, which an operator must correct.
func HasWrongStore(r *boardpb.Result) bool {
	return r.GetCode() == boardpb.Code_CODE_STORE_UNAVAILABLE && (r.Field == "not_shared" || r.Field == "wrong_store")
}

// RulesOutFiles tells that an upload would be refused again, however often the job that made the files ran.
func RulesOutFiles(r *boardpb.Result) bool {
	code := r.GetCode()
	return code == boardpb.Code_CODE_TOO_LARGE || code == boardpb.Code_CODE_BAD_REQUEST || code == boardpb.Code_CODE_NOT_ACTIVE
}
