package board

import (
	"cmp"
	"crypto/subtle"
	"fmt"
	"slices"

	"raftboard/fsm/filelist"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/stored"
)

// A version of a key can have files attached. The bytes are uploaded first, and the upload answers with a ticket: a
// secret which proves that the writer has the content, and does not just know its hash. This file checks the tickets and
// the limits when a write attaches files.

// The cases of refusals about files, in Result.Field. A limit goes by the name of its setting.
const (
	fieldTicket     = "ticket"
	fieldWithheld   = "withheld"
	fieldFileBytes  = "max_attachment_bytes"
	fieldItemBytes  = "max_item_attachment_bytes"
	fieldBoardBytes = "max_board_attachment_bytes"
)

// Only a worker that knows attachments can take an item with files. Any other caller is told that the item is assigned to
// newerWorkers.
const newerWorkers = "workers that know attachments"

// claimant is the caller's name, with suffixes that say which items it can take: whether it takes files, and which limits
// its disk has (see leaseinfo.Audience).
func claimant(x *state.Txn) string {
	return leaseinfo.OnDiskOf(x, x.Command().Loop, x.Claimant(Caller(x), x.Command().TakesAttachments))
}

func waitingClaimant(x *state.Txn, w *boardpb.Wait) string {
	return leaseinfo.OnDiskOf(x, w.Loop, x.Claimant(state.Waiter(w), w.TakesAttachments))
}

func attaches[O interface{ GetAttachments() []*boardpb.Attachment }](o O) bool {
	return len(o.GetAttachments()) > 0
}

func attachesProgram[O interface{ GetAttachments() []*boardpb.Attachment }](o O) bool {
	return slices.ContainsFunc(o.GetAttachments(), (*boardpb.Attachment).GetExecutable)
}

// filesBefore returns the files of the version that a set replaces, if the set's author can read them. The set may attach
// those files again without tickets.
func filesBefore(x *state.Txn, o *boardpb.Set) []*boardpb.Attachment {
	if !attaches(o) || reattachingNeedsTickets(x) || !x.Key(o.Key).Live() {
		return nil
	}
	return state.ScopeOf(x.Cluster(), x.Command().Actor).Shown(x.EntryAt(o.Key, x.Key(o.Key).NewestVersion())).GetAttachments()
}

func checkAttachments(files []*boardpb.Attachment) *boardpb.Result {
	if why := filelist.Check(files); why != "" {
		return bad("attachments", "%s", why)
	}
	return nil
}

// admitFiles refuses a write whose author may not attach its files, or has no room for them.
func admitFiles(x *state.Txn, w *write) *boardpb.Result {
	// A write of partial work may attach files only while its lease is still held.
	if claim := w.forClaim; claim != nil {
		if l := x.Lease(claim.Key); l.GetState() != held || l.Generation != claim.Generation {
			_, r := fence(x, claim.Key, claim.Generation)
			return r
		}
	}
	sizeBefore := map[string]uint64{} // by hash, the files that the write may keep without a ticket
	for _, a := range w.hadFiles {
		sizeBefore[a.Sha256] = a.Size
	}
	writeBytes := uint64(0)
	boardBytes := x.StoredBytes(x.BoardName())
	added := map[string]bool{} // the hashes of the files that this write has added to boardBytes
	for i, a := range w.files {
		writeBytes += a.Size
		if size, kept := sizeBefore[a.Sha256]; kept && size == a.Size {
			continue
		}
		f := x.StoredFile(a.Sha256)
		if f == nil || subtle.ConstantTimeCompare([]byte(f.Ticket), []byte(a.Ticket)) == 0 || f.Size != a.Size {
			return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: w.key, Field: fieldTicket, Got: uint64(i + 1)}
		}
		// The file may have been uploaded for another board, under the limits of that one. So check this board's limits,
		// unless the file already counts here: the board has it, or it was uploaded for this board (AwaitedBy).
		if !added[f.Sha256] && !slices.Contains(f.Boards, x.BoardName()) && !slices.Contains(f.AwaitedBy, x.BoardName()) {
			if r := roomForFile(x.Settings(), w.key, boardBytes, f.Size); r != nil {
				return r
			}
			added[f.Sha256] = true
			boardBytes += f.Size
		}
	}
	limit := cmp.Or(x.Settings().GetMaxItemAttachmentBytes(), boardpb.DefaultItemAttachmentBytes)
	if writeBytes > limit && !filelist.Same(w.files, w.hadFiles) {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: w.key, Field: fieldItemBytes, Got: writeBytes, Limit: limit}
	}
	return nil
}

// roomForFile refuses a new file of the given size if it exceeds a limit. used is the bytes of the board's other files.
func roomForFile(s *boardpb.BoardSettings, key string, used, size uint64) *boardpb.Result {
	if limit := cmp.Or(s.GetMaxAttachmentBytes(), boardpb.DefaultAttachmentBytes); size > limit {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: key, Field: fieldFileBytes, Got: size, Limit: limit}
	}
	if limit := cmp.Or(s.GetMaxBoardAttachmentBytes(), boardpb.DefaultBoardAttachmentBytes); used+size > limit {
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_ATTACHMENTS, Key: key, Field: fieldBoardBytes, Got: used + size, Limit: limit}
	}
	return nil
}

func withoutTickets(files []*boardpb.Attachment) (kept []*boardpb.Attachment) {
	for _, a := range files {
		kept = append(kept, &boardpb.Attachment{Name: a.Name, Size: a.Size, Sha256: a.Sha256, Executable: a.Executable})
	}
	return kept
}

// resultOf is the value that a completion stores, or nil. A completion with files but no value stores null,
// because files need a version to belong to.
func resultOf(o *boardpb.Complete) []byte {
	if o.Result == nil && len(o.Attachments) > 0 {
		return []byte("null")
	}
	return o.Result
}

// jobMayGetFiles tells whether a worker must ask for the files of an item. The job gets the item's own files, and those of
// the results of the items that it needs or comes after. If it comes after a pattern, the answer is true without a search.
func jobMayGetFiles(x *state.Txn, l *boardpb.Lease) bool {
	resultHasFiles := func(key string) bool {
		if p, _ := state.ParsePattern(key); !p.Literal() {
			return true
		}
		ref, why := state.ParseRef(x.Lease(key).GetResultRef())
		return why == "" && attaches(x.HeaderAt(ref.Key, ref.Number))
	}
	return l.GetHasAttachments() || slices.ContainsFunc(l.GetNeeds(), resultHasFiles) || slices.ContainsFunc(l.GetAfter(), resultHasFiles)
}

// explainFiles words the refusals about files. It passes any other answer on to explainSteering.
func explainFiles(r *boardpb.Result) (message, hint string) {
	switch {
	case r.Field == boardpb.FieldAssigned && r.Holder == newerWorkers:
		message = r.Key + " has files"
		if r.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT {
			message = "nothing to claim: the ready items of " + r.Key + " have files"
		}
		return message + ", which only " + newerWorkers + " can take", "upgrade this worker; over HTTP, send the header Raftboard-Attachments: true and download the files"
	case r.Code == boardpb.Code_CODE_NOT_FOUND && r.Field == fieldTicket:
		return fmt.Sprintf("file %d of %s does not match an upload that the cluster still has", r.Got, r.Key),
			"upload the file again, and pass on the size, sha256 and ticket that the upload gives"
	case r.Code == boardpb.Code_CODE_NOT_FOUND && r.Field == stored.FieldUpload:
		return "the upload has ended, or was abandoned", "upload the file again from its beginning"
	case r.Code == boardpb.Code_CODE_FORBIDDEN && r.Field == fieldWithheld:
		return fmt.Sprintf("the edit would copy a part of the input of %s that your credential does not reach", r.Key),
			"replace both the value and the files, or use a credential that reaches the item's cause"
	case r.Code == boardpb.Code_CODE_TOO_LARGE && r.Field == fieldFileBytes:
		return fmt.Sprintf("the file has %d bytes, and the limit is %d", r.Got, r.Limit), "split or compress it, or raise " + r.Field + " with {board-settings}"
	case r.Code == boardpb.Code_CODE_TOO_LARGE && r.Field == fieldItemBytes:
		return fmt.Sprintf("the files of %s have %d bytes together, and the limit is %d", r.Key, r.Got, r.Limit),
			"attach less, or raise " + r.Field + " with {board-settings}"
	case r.Code == boardpb.Code_CODE_LIMIT_ATTACHMENTS:
		return fmt.Sprintf("the board's attachments would have %d bytes, and the limit is %d", r.Got, r.Limit),
			"save what you need, then remove finished items with {purge-done '**'}; or raise " + fieldBoardBytes + " with {board-settings}"
	case r.Code == boardpb.Code_CODE_STORE_UNAVAILABLE:
		return "the store of attachments cannot be used now", "try again later; {status} shows the cause"
	case r.Code == boardpb.Code_CODE_ATTACHMENT_LOST:
		return "an attached file is missing from the store, or damaged", "upload the same content again, which repairs it"
	}
	return explainSteering(r)
}
