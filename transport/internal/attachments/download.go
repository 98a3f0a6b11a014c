package attachments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/blob"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// Download sends a file that is attached to a version of a key, if the caller may read that version.
func (s *Service) Download(ctx context.Context, actor *boardpb.Actor, request *wirepb.DownloadRequest, send func(*wirepb.DownloadResponse) error) *boardpb.Result {
	if where := board.UnknownIn(request); where != "" {
		return refusal.NewerCaller(where)
	}
	heartbeat := func() *wirepb.DownloadResponse { return &wirepb.DownloadResponse{} }
	return serve(ctx, s, actor, send, heartbeat, func(ctx context.Context, send func(func() *wirepb.DownloadResponse) error) error {
		ref, file, err := s.lookUp(ctx, actor, request)
		if err != nil {
			return err
		}
		if err := send(func() *wirepb.DownloadResponse { return &wirepb.DownloadResponse{Attachment: file, Ref: ref} }); err != nil {
			return err
		}
		from, to := min(request.Offset, file.Size), file.Size
		if request.Length > 0 {
			to = from + min(request.Length, to-from)
		}
		// s.own is the cached test of this node's store. If the store hung last time, test it again and fail quickly, so that a
		// worker does not wait for the store's full timeout on every item.
		if errors.Is(s.own.last(), blob.ErrSilent) {
			if err := s.own.result(ctx); errors.Is(err, blob.ErrSilent) {
				return err
			}
		}
		err = s.readAnyCopy(ctx, file, from, to, func(data []byte) error {
			return send(func() *wirepb.DownloadResponse { return &wirepb.DownloadResponse{Data: data} })
		})
		if !isLost(err) {
			return err
		}
		if _, _, err := s.lookUp(ctx, actor, &wirepb.DownloadRequest{Board: request.Board, Ref: ref, Name: file.Name}); err != nil {
			return err // it was purged meanwhile
		}
		problem := s.noteLost(request.Board, ref, file, err)
		r := refusal.New(boardpb.Code_CODE_ATTACHMENT_LOST, fmt.Sprintf("the file %q of %s is %s in the store (SHA-256 %s)", file.Name, ref, problem, file.Sha256),
			"attach the same file to a new key, which repairs it; or have an operator bring it back from a copy of the store")
		r.Field, r.Key = problem, ref
		return refuse(r)
	})
}

// lookUp finds the record of the requested file. It uses an ordinary read of the board, so that the scope of the caller's
// credential and the operator's hooks apply.
func (s *Service) lookUp(ctx context.Context, actor *boardpb.Actor, request *wirepb.DownloadRequest) (ref string, _ *boardpb.Attachment, _ error) {
	answer := s.Board.Read(ctx, actor, &wirepb.ReadRequest{Board: request.Board, Incarnation: request.Incarnation,
		Query: &wirepb.ReadRequest_Attachments{Attachments: &wirepb.AttachmentsQuery{Ref: request.Ref}}})
	if answer.Failure != nil {
		return "", nil, refuse(answer.Failure)
	}
	row := answer.GetAttachments().Rows[0]
	if row.Withheld {
		return "", nil, refuse(refusal.New(boardpb.Code_CODE_FORBIDDEN, "the files of "+row.Ref+" come from a key that your credential does not reach", "ask an operator for a credential that covers that key"))
	}
	i := slices.IndexFunc(row.Attachments, func(a *boardpb.Attachment) bool { return a.Name == request.Name })
	if i < 0 {
		r := refusal.New(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("%s has no file %q", row.Ref, refusal.Clip(request.Name, 512)), "read that version to see the names of its files")
		r.Field = "name"
		return "", nil, refuse(r)
	}
	return row.Ref, row.Attachments[i], nil
}

func (s *Service) noteLost(boardName, ref string, file *boardpb.Attachment, err error) (problem string) {
	problem = "damaged"
	if errors.Is(err, blob.ErrMissing) {
		problem = "missing"
	}
	s.lost.Add(1)
	s.losses.add(file, err)
	s.Logger.Error("a file is "+problem, "board", boardName, "ref", ref, "sha256", file.Sha256) // not its name, which no erasure could take out of the log
	return problem
}

// readAnyCopy reads from the place that the cluster has recorded. If there is none, as after a restore, or if the file has
// moved meanwhile, it goes on with any other copy in the store.
func (s *Service) readAnyCopy(ctx context.Context, file *boardpb.Attachment, from, to uint64, each func([]byte) error) error {
	// counted advances from, so that the next copy is read from where the previous one failed.
	counted := func(data []byte) error { from += uint64(len(data)); return each(data) }
	view := s.node().View()
	lost := blob.ErrMissing // why the last copy could not be read
	recorded := view.StoredFile(file.Sha256)
	if recorded != nil {
		err := s.read(ctx, placeOf(recorded), file, from, to, counted)
		if !isLost(err) {
			return err
		}
		lost = err
	}
	copies, err := s.findCopies(ctx, file.Sha256)
	// Report a failed search only if there is no other evidence. If the recorded copy is lost, an error from a prefix that this
	// node may not read would hide that loss.
	if err != nil && recorded == nil && len(copies) == 0 {
		return err
	}
	for _, at := range copies {
		err := s.read(ctx, at, file, from, to, counted)
		if !isLost(err) {
			return err
		}
		lost = err
	}
	// Before calling the file lost, make sure that this is the right store, and that it is mounted.
	if _, err := s.findMarker(ctx, view); err != nil {
		return err
	}
	return lost
}

// findCopies looks for a content under the prefixes of all clusters.
func (s *Service) findCopies(ctx context.Context, sum string) (copies []place, _ error) {
	owners, err := s.Store.List(ctx, "")
	for _, owner := range owners {
		if !isClusterID(owner.Name) { // such as lost+found, which a node may not read
			continue
		}
		uploads, unread := s.Store.List(ctx, path.Join(owner.Name, "files", sum))
		err = cmp.Or(err, unread)
		for _, u := range uploads {
			if isID(u.Name) {
				copies = append(copies, place{owner.Name, u.Name})
			}
		}
	}
	return copies, err
}

// read passes on the bytes in the range [from, to), each after its block has matched its checksum.
func (s *Service) read(ctx context.Context, at place, file *boardpb.Attachment, from, to uint64, each func([]byte) error) error {
	m, err := s.manifestOf(ctx, at, file)
	if err != nil {
		return err
	}
	var start uint64 // the offset of part p in the file
	for _, p := range m.Parts {
		for end := min(to, start+p.Size); from < end; {
			before := from
			err := s.readPart(ctx, at, p, from-start, end-start, func(data []byte) error { from += uint64(len(data)); return each(data) })
			if err == nil {
				continue
			}
			// A store hangs up on a slow reader. So if the connection broke after some progress, the loop opens the part again.
			worthReopening := from != before && isBrokenRead(err)
			if !worthReopening {
				return err
			}
		}
		start += p.Size
	}
	return nil
}

// isBrokenRead tells an error of the connection to the store from one that another try would meet again.
func isBrokenRead(err error) bool {
	return !isLost(err) && refusalIn(err) == nil && !errors.Is(err, blob.ErrSilent)
}

func (s *Service) readPart(ctx context.Context, at place, p part, from, to uint64, each func([]byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	start := from - from%blockBytes
	r, err := s.Store.Read(ctx, at.part(p.Name), int64(start))
	if err != nil {
		return err
	}
	for buffer := make([]byte, min(p.Size, blockBytes)); start < to; start += blockBytes {
		block := buffer[:min(p.Size-start, blockBytes)]
		if err := r.Fill(ctx, block); err != nil {
			return err
		}
		if blockChecksum(0, block) != p.Blocks[start/blockBytes] {
			return errDamaged
		}
		if err := each(block[max(from, start)-start : min(to-start, blockBytes)]); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) verify(ctx context.Context, at place, file *boardpb.Attachment) error {
	return s.read(ctx, at, file, 0, file.Size, func([]byte) error { return nil })
}
