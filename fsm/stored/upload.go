package stored

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// FieldUpload is the Result.Field of the not_found answer for an upload that has ended.
const FieldUpload = "upload"

func ended() *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: FieldUpload}
}

func commit(x *state.Txn) *boardpb.Result {
	x.Commit()
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// Begin records or renews an upload. noRoom is the refusal to return for a new upload, or nil if there is room.
func Begin(x *state.Txn, o *boardpb.UploadBegin, noRoom *boardpb.Result) *boardpb.Result {
	u := x.Upload(o.Id)
	canRenew := u != nil && (o.Sha256 == "" || !hasOtherHash(u, o.Sha256))
	switch {
	case u.GetDiscarded(), o.Renew && !canRenew:
		return ended()
	case o.Renew:
		u = proto.CloneOf(u)
		u.TMs, u.Sha256 = x.T(), cmp.Or(u.Sha256, o.Sha256)
		x.PutUpload(o.Id, u)
	// The command is repeated, so nothing changes. If the upload has become a file, a new record for it would later count as
	// abandoned, and the file's bytes would be deleted with it.
	case u != nil, x.UploadIsFile(o.Id):
	case noRoom != nil:
		return noRoom
	default:
		x.PutUpload(o.Id, &boardpb.Upload{Id: o.Id, Owner: o.Owner, Board: o.Board, Principal: o.Principal, Size: o.Size, TMs: x.T(), Sha256: o.Sha256})
	}
	return commit(x)
}

func hasOtherHash(u *boardpb.Upload, sha string) bool { return u.Sha256 != "" && u.Sha256 != sha }

// End makes a file of an upload, or discards it.
func End(x *state.Txn, o *boardpb.UploadEnd) *boardpb.Result {
	u, f := x.Upload(o.Id), proto.CloneOf(x.StoredFile(o.Sha256))
	switch {
	case o.Sha256 == "": // the sender gives the upload up
		if u != nil {
			discard(x, u, u.Sha256)
		}
		return commit(x)
	case f.GetUpload() == o.Id: // the command is repeated
		return WithTicket(commit(x), f)
	case u == nil, hasOtherHash(u, o.Sha256), f != nil && f.Size != u.Size:
		return ended()
	case u.Discarded && !isDuplicateOf(u, f, o):
		return ended()
	case f == nil: // the content is new
		f = &boardpb.StoredFile{Sha256: o.Sha256, Size: u.Size, Owner: u.Owner, Upload: u.Id, Ticket: o.Ticket}
		f.Erased = u.Erased && u.Board != "" // without a board nothing awaits it, so it would go before a restore can use it
		x.PutUpload(u.Id, nil)
	case f.Upload == o.Replaces: // the upload is meant to repair the file, so its bytes replace the old ones
		discardBytesOf(x, f)
		f.Owner, f.Upload = u.Owner, u.Id
		x.PutUpload(u.Id, nil)
	default:
		u = proto.CloneOf(u)
		u.Erased = u.Erased || f.Erased
		discard(x, u, o.Sha256) // the store has this content already
	}
	// Note that the upload's board has yet to attach the file.
	if at, listed := slices.BinarySearch(f.AwaitedBy, u.Board); !listed && u.Board != "" {
		f.AwaitedBy = slices.Insert(f.AwaitedBy, at, u.Board)
	}
	f.TMs = x.T()
	x.PutStoredFile(f.Sha256, f)
	return WithTicket(commit(x), f)
}

// isDuplicateOf tells whether an upload has the content of the existing file f, and is not meant to replace its bytes.
// It can then succeed even though its own bytes are discarded. The caller has compared the hash and the size.
func isDuplicateOf(u *boardpb.Upload, f *boardpb.StoredFile, o *boardpb.UploadEnd) bool {
	return f != nil && u.Sha256 != "" && f.Upload != o.Replaces
}

// WithTicket adds the file's size, hash and ticket to an answer. The ticket is the secret that a write needs in order to
// attach the file.
func WithTicket(r *boardpb.Result, f *boardpb.StoredFile) *boardpb.Result {
	r.Attachments = []*boardpb.Attachment{{Size: f.Size, Sha256: f.Sha256, Ticket: f.Ticket}}
	return r
}

func discard(x *state.Txn, u *boardpb.Upload, sha string) {
	u = proto.CloneOf(u)
	u.Discarded, u.Sha256 = true, sha
	x.PutUpload(u.Id, u)
}

func discardBytesOf(x *state.Txn, f *boardpb.StoredFile) {
	discard(x, &boardpb.Upload{Id: f.Upload, Owner: f.Owner, Size: f.Size, TMs: x.T(), Erased: f.Erased}, f.Sha256)
}
