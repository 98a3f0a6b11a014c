package attachments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	"raftboard/transport/internal/blob"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

const (
	cleanupWait     = 3 * time.Second // for cleaning up after a failed upload; the leader's sweep deletes what is left
	spareBytes      = 1 << 20         // for the checkpoints of an upload
	listingsPerFile = 16              // how often limitRepeats lists the parts of one file, on average
)

// An upload is the state of one stream that stores a file, or a piece of it. A later stream, on any node, can continue from its
// checkpoint.
type upload struct {
	s        *Service
	record   *boardpb.UploadBegin
	at       place
	hash     *transfer.Hasher
	sum      string // once all bytes are there
	expected string // the sum that the caller has stated, or ""
	parts    []part
	paused   bool         // the caller paused for long, so a failure may not be the store's fault
	report   func() error // tells the caller how far it is

	mu         sync.Mutex
	accepted   bool
	checkpoint string
	stored     uint64 // up to the checkpoint
	received   uint64
	file       *boardpb.Attachment
}

func (s *Service) newUpload(boardName, principal string, size uint64) *upload {
	at := place{s.clusterID(), randomID()}
	return &upload{s: s, at: at, hash: transfer.NewHasher(), report: func() error { return nil },
		record: &boardpb.UploadBegin{Id: at.upload, Owner: at.owner, Board: boardName, Principal: principal, Size: size}}
}

func (u *upload) change(do func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	do()
}

func (u *upload) progress() *wirepb.UploadResponse {
	u.mu.Lock()
	defer u.mu.Unlock()
	r := &wirepb.UploadResponse{Accepted: u.accepted, Stored: u.stored, Received: u.received, Attachment: u.file}
	r.TakesExecutable = u.file != nil
	if u.checkpoint != "" {
		r.Resume = u.at.upload + "." + u.checkpoint
	}
	return r
}

// Upload stores a file, or a piece of one.
func (s *Service) Upload(ctx context.Context, actor *boardpb.Actor, start *wirepb.UploadStart, body io.Reader, send func(*wirepb.UploadResponse) error) *boardpb.Result {
	if err := filelist.CheckName(start.GetName()); err != nil {
		return refusal.BadField("name", err.Error(), "give the file another name")
	}
	if where := board.UnknownIn(start); where != "" {
		return refusal.NewerCaller(where)
	}
	u := s.newUpload(start.Board, actor.Principal, start.Size)
	return serve(ctx, s, actor, send, u.progress, func(ctx context.Context, send func(func() *wirepb.UploadResponse) error) error {
		u.report = func() error { return send(u.progress) }
		view, err := s.freshView(ctx)
		if err != nil {
			return err
		}
		if start.RestoresSha256 != "" {
			return u.restore(ctx, view, actor, start, body)
		}
		if refused := board.MayUpload(view, actor, start.Board, start.Incarnation); refused != nil {
			return refuse(refused)
		}
		err = u.run(ctx, view, start, body)
		if r := refusalIn(err); refusal.ByBudget(r) {
			return refuse(refusal.WithLargestBoard(r, view, actor, start.Board))
		}
		if r := refusalIn(err); r.GetCode() == boardpb.Code_CODE_TOO_LARGE || r.GetCode() == boardpb.Code_CODE_LIMIT_ATTACHMENTS {
			r = proto.CloneOf(r)
			r.Message = fmt.Sprintf("%q: %s", start.Name, r.Message)
			return refuse(r)
		}
		return err
	})
}

func (u *upload) run(ctx context.Context, view *state.View, start *wirepb.UploadStart, body io.Reader) error {
	err := u.s.prepareWrite(ctx, view)
	// If the cluster has no shared store, record that. Otherwise the node's status would not say why workers stall.
	if errors.Is(err, errNotShared) && !u.s.Configured {
		u.s.noteFailure(err)
	}
	if err == nil && start.Resume != "" {
		err = u.resume(ctx, view, start.Resume)
	}
	if err != nil {
		return err
	}
	left := start.Size - u.stored
	if start.Length > left {
		return refuse(refusal.BadField("length", fmt.Sprintf("the piece has %d bytes, and only %d of the file are left", start.Length, left), "state the size of the whole file"))
	}
	length := cmp.Or(start.Length, left)
	if start.Resume == "" {
		err = u.begin(ctx)
	} else {
		err = u.limitRepeats(ctx, length)
	}
	if err != nil {
		return err
	}
	if err := u.store(ctx, start.Name, body, length); err != nil {
		if refusalIn(err) == nil && ctx.Err() == nil {
			u.s.noteFailure(err)
		}
		u.cleanUp(ctx, err)
		return err
	}
	u.s.failure.Store(nil)
	return u.report()
}

func (u *upload) begin(ctx context.Context) error {
	command := &boardpb.Command{Op: &boardpb.Command_UploadBegin{UploadBegin: u.record}}
	r, err := u.s.propose(ctx, command)
	if r.Code != boardpb.Code_CODE_LIMIT_ATTACHMENTS {
		return err
	}
	// The board is at its limit. But the files of items that were just purged count until the leader's next sweep discards them,
	// so sweep now and try once more.
	if err := u.s.sweepNow(ctx); err != nil {
		return err
	}
	_, err = u.s.propose(ctx, command)
	return err
}

func uploadGone() error {
	r := refusal.New(boardpb.Code_CODE_NOT_FOUND, "this upload cannot be continued: it has ended, was left alone for too long, or has repeated too many pieces", "upload the file from its start")
	r.Field = "resume"
	return refuse(r)
}

func (u *upload) resume(ctx context.Context, view *state.View, token string) error {
	id, checkpoint, _ := strings.Cut(token, ".")
	known, own := view.Upload(id), u.record
	if known == nil || !isID(checkpoint) || !isSameUpload(known, own) {
		return uploadGone()
	}
	u.change(func() { u.at.upload, own.Id = id, id })
	m, err := u.s.getManifest(ctx, u.at.part(checkpointPrefix+checkpoint))
	if isLost(err) || err == nil && u.hash.Restore(m.HashState) != nil {
		return uploadGone()
	} else if err != nil {
		return err
	}
	if len(m.Parts) > minParts+int(m.size()/smallPieceBytes) {
		return refuse(refusal.BadField("length", "the upload has too many small pieces", "upload the file in pieces of at least 64 KiB"))
	}
	u.change(func() {
		u.parts = m.Parts
		u.checkpoint = checkpoint
		u.stored, u.received = m.size(), m.size()
	})
	if isID(m.Previous) { // the caller has got this checkpoint, so it no longer needs the one before
		if err := u.s.Store.Remove(ctx, u.at.part(checkpointPrefix+m.Previous)); err != nil {
			return err
		}
	}
	return u.renew(ctx, "")
}

// isSameUpload keeps a caller from continuing an upload of another cluster, board or principal, or with another size.
func isSameUpload(known *boardpb.Upload, own *boardpb.UploadBegin) bool {
	sameOrigin := known.Owner == own.Owner && known.Board == own.Board && known.Principal == own.Principal
	return sameOrigin && known.Size == own.Size
}

// limitRepeats ends an upload if, with length more bytes, its stored parts would take more than twice the file's size. That
// happens when a caller sends pieces again and again. The parts of a repeated piece cannot be deleted alone, because a stream on
// another node may yet put them into the file's manifest.
func (u *upload) limitRepeats(ctx context.Context, length uint64) error {
	// Listing the parts for each small piece would take quadratic time. No node sees all pieces and could count them, so the
	// check runs for a random sample.
	if rand.Uint64N(u.record.Size/listingsPerFile+1) > max(length, spareBytes) {
		return nil
	}
	objects, err := u.s.Store.List(ctx, u.at.part(""))
	total := length
	for _, o := range objects {
		total += uint64(o.Size)
	}
	if err != nil || total <= 2*u.record.Size+spareBytes {
		return err
	}
	u.discard(ctx)
	u.removeIfDiscarded(ctx)
	return uploadGone()
}

// renew tells the state machine that the upload is still in use. sum is the file's hash, or "" while that is not known.
func (u *upload) renew(ctx context.Context, sum string) error {
	renewal := proto.CloneOf(u.record)
	renewal.Renew, renewal.Sha256 = true, sum
	_, err := u.propose(ctx, &boardpb.Command{Op: &boardpb.Command_UploadBegin{UploadBegin: renewal}})
	return err
}

func (u *upload) propose(ctx context.Context, c *boardpb.Command) (*boardpb.Result, error) {
	r, err := u.s.propose(ctx, c)
	if r.Code == boardpb.Code_CODE_NOT_FOUND {
		return nil, uploadGone()
	}
	return r, err
}

// renewalLoop keeps the leader's sweep from discarding the upload as abandoned. It ignores errors, because finish renews the
// upload too, and reports any refusal then.
func (u *upload) renewalLoop(ctx context.Context) {
	for concurrent.Sleep(ctx, 6*time.Second) == nil {
		_ = u.renew(ctx, "")
	}
}

// store writes the next length bytes of the body. If they are the last ones, it turns the upload into a file.
func (u *upload) store(ctx context.Context, name string, body io.Reader, length uint64) error {
	var renewing sync.WaitGroup
	defer renewing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	renewing.Go(func() { u.renewalLoop(ctx) })
	if err := u.s.checkRoom(ctx, u.record.Size-u.stored); err != nil {
		return err
	}
	u.change(func() { u.accepted = true })
	if err := u.report(); err != nil {
		return err
	}
	if err := u.writeParts(ctx, body, length); err != nil || u.received < u.record.Size {
		return err
	}
	u.sum = u.hash.Sum()
	if u.expected != "" && u.sum != u.expected {
		return refuse(refusal.BadField("restores_sha256", "the bytes have another SHA-256 than the stated one", "restore from a sound copy of the backup"))
	}
	return u.finish(ctx, &boardpb.Attachment{Name: name, Size: u.record.Size, Sha256: u.sum})
}

// finish writes the manifest of a complete upload, and records the file in the log. If the cluster has a sound copy of that
// content already, the log discards the new one.
func (u *upload) finish(ctx context.Context, file *boardpb.Attachment) error {
	s := u.s
	if err := u.renew(ctx, u.sum); err != nil { // so that a sweep finds the manifest, should this node die now
		return err
	}
	if err := s.putManifest(ctx, u.at.manifest(u.sum), manifest{Parts: u.parts}); err != nil {
		return err
	}
	// Check that this is still the same store. If its mount went away during the upload, the parts lie in two places.
	if _, err := s.Store.Get(ctx, s.markerName()); errors.Is(err, blob.ErrMissing) {
		return errWrongStore
	} else if err != nil {
		return err
	}
	if err := s.findParts(ctx, u.at, u.parts); isLost(err) {
		return uploadGone()
	} else if err != nil {
		return err
	}
	end := &boardpb.UploadEnd{Id: u.at.upload, Sha256: u.sum, Ticket: randomID()}
	older := s.node().View().StoredFile(u.sum)
	// The store may have this content already. The new copy then replaces the old one if that is another cluster's, lost or damaged.
	if older != nil && older.Upload != u.at.upload {
		if older.Owner != u.at.owner {
			end.Replaces = older.Upload
		} else if err := s.verify(ctx, placeOf(older), file); isLost(err) {
			end.Replaces = older.Upload
		} else if err != nil {
			return err
		}
	}
	r, err := u.propose(ctx, &boardpb.Command{Op: &boardpb.Command_UploadEnd{UploadEnd: end}})
	if err != nil {
		return err
	}
	// The answer has another ticket than the proposed one if the cluster had the content already. This upload may then be
	// surplus.
	file.Ticket = r.Attachments[0].Ticket
	if file.Ticket != end.Ticket {
		u.removeIfDiscarded(ctx)
	}
	if u.checkpoint != "" {
		_ = s.removeParts(ctx, u.at, checkpointPrefix) // if this fails, the checkpoints are deleted with the file
	}
	u.change(func() {
		u.file = file
		u.stored = file.Size
		u.checkpoint = ""
	})
	return nil
}

// cleanUp gives back the room of a failed upload, unless its caller may continue it.
func (u *upload) cleanUp(ctx context.Context, cause error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupWait)
	defer cancel()
	// Nobody continues an upload without a checkpoint, or one without a board, which is a copy that the node makes for itself.
	// If the store is full, the upload is discarded too.
	if u.checkpoint == "" || u.record.Board == "" || errors.Is(cause, blob.ErrFull) {
		u.discard(ctx)
	}
	u.removeIfDiscarded(ctx)
}

// discard asks the log to discard the upload. It ignores errors, because the sweep discards any upload that nobody renews.
func (u *upload) discard(ctx context.Context) {
	_, _ = u.propose(ctx, &boardpb.Command{Op: &boardpb.Command_UploadEnd{UploadEnd: &boardpb.UploadEnd{Id: u.at.upload}}})
}

// removeIfDiscarded deletes the upload's bytes if the log has discarded it. A sweep may even have removed the upload's record
// while this node went on writing. In that case, the upload is first recorded and discarded once more.
func (u *upload) removeIfDiscarded(ctx context.Context) {
	view, err := u.s.freshView(ctx)
	if err == nil && view.Upload(u.at.upload) == nil {
		// The state machine records the upload again, unless it has become a file. The hash of all zeros matches no content, so
		// no other stream can finish the upload meanwhile.
		again := &boardpb.UploadBegin{Id: u.at.upload, Owner: u.at.owner, Principal: u.record.Principal, Sha256: strings.Repeat("0", filelist.HashDigits)}
		_, _ = u.propose(ctx, &boardpb.Command{Op: &boardpb.Command_UploadBegin{UploadBegin: again}}) // the view shows what came of it
		u.discard(ctx)
		view, err = u.s.freshView(ctx)
	}
	if err == nil && view.Upload(u.at.upload).GetDiscarded() {
		_ = u.s.removeUpload(ctx, u.at, u.sum) // the sweep tries again
	}
}
