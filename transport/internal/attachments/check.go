package attachments

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	"raftboard/transport/internal/blob"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// Check reports the files that the store has lost. Each cluster keeps its files under its own prefix in the store. If a file
// exists only under another cluster's prefix, as after a restore, Check copies it to this cluster's prefix.
func (s *Service) Check(ctx context.Context, actor *boardpb.Actor, request *wirepb.CheckAttachmentsRequest, send func(*wirepb.CheckAttachmentsResponse) error) *boardpb.Result {
	if !slices.Contains(actor.Roles, boardpb.Role_ROLE_OPERATOR) {
		r := refusal.New(boardpb.Code_CODE_FORBIDDEN, "a check of attachments takes the role operator", "use an operator's login")
		r.Field = "operator"
		return r
	}
	if where := board.UnknownIn(request); where != "" {
		return refusal.NewerCaller(where)
	}
	var total, checked, copied atomic.Uint64
	counts := func() *wirepb.CheckAttachmentsResponse {
		return &wirepb.CheckAttachmentsResponse{Files: total.Load(), Checked: checked.Load(), Copied: copied.Load()}
	}
	return serve(ctx, s, actor, send, counts, func(ctx context.Context, send func(func() *wirepb.CheckAttachmentsResponse) error) error {
		view, boards, err := s.prepareCheck(ctx, actor, request)
		if err != nil {
			return err
		}
		files := distinctFiles(view, boards)
		total.Store(uint64(len(files)))
		var lost sync.Map // errors by hash
		if err := concurrent.Each(len(files), callsAtOnce, func(i int) error {
			defer checked.Add(1)
			err := s.checkOwnCopy(ctx, files[i], request.Verify)
			if isLost(err) {
				if err = s.copyHere(ctx, files[i]); err == nil {
					copied.Add(1)
				}
			}
			if !isLost(err) {
				return err
			}
			lost.Store(files[i].Sha256, err)
			return nil
		}); err != nil {
			return err
		}
		for _, name := range boards {
			for ref, file := range view.Board(name).Attachments() {
				cause, is := lost.Load(file.Sha256)
				if !is {
					continue
				}
				r := counts()
				r.Problems = []*wirepb.AttachmentProblem{{Board: name, Ref: ref, Attachment: file, Problem: s.noteLost(name, ref, file, cause.(error))}}
				if err := send(func() *wirepb.CheckAttachmentsResponse { return r }); err != nil {
					return err
				}
			}
		}
		last := counts()
		last.Finished = true
		return send(func() *wirepb.CheckAttachmentsResponse { return last })
	})
}

func (s *Service) prepareCheck(ctx context.Context, actor *boardpb.Actor, request *wirepb.CheckAttachmentsRequest) (_ *state.View, boards []string, _ error) {
	view, err := s.freshView(ctx)
	if err != nil {
		return nil, nil, err
	}
	refused := board.Admit(view.Cluster(), actor, board.Reach{Board: state.ClusterBoard, Whole: true})
	boards = view.BoardNames()
	if refused == nil && request.Board != "" {
		_, refused = query.BoardOf(view, request.Board, "")
		boards = slices.DeleteFunc(slices.Clone(boards), func(name string) bool { return name != request.Board })
	}
	if refused != nil {
		return nil, nil, refuse(refused)
	}
	if _, err = s.findMarker(ctx, view); errors.Is(err, errWrongStore) && request.AcceptStore {
		// The store lacks the cluster's files, and the operator wants to accept it anyway. Accept it unless the nodes turn out to
		// use different stores (errNotShared). In that case, this node may merely have lost its mount.
		if err = s.askAndCompare(ctx); !errors.Is(err, errNotShared) {
			s.Logger.Warn("an operator has accepted a store that lacks the cluster's files", "store", s.Store.Location, "by", actor.Principal)
			err = s.putMarker(ctx)
		}
	}
	if err == nil && request.AcceptStore {
		err = s.acceptHistory(ctx, view, actor.Principal)
	}
	return view, boards, err
}

func distinctFiles(view *state.View, boards []string) (files []*boardpb.Attachment) {
	seen := map[string]bool{}
	for _, name := range boards {
		for _, file := range view.Board(name).Attachments() {
			if !seen[file.Sha256] {
				seen[file.Sha256] = true
				files = append(files, file)
			}
		}
	}
	return files
}

// checkOwnCopy checks the copy of a file under this cluster's prefix. With everyByte it reads the whole file, and otherwise it
// checks only that the parts exist.
func (s *Service) checkOwnCopy(ctx context.Context, file *boardpb.Attachment, everyByte bool) error {
	at := placeOf(s.node().View().StoredFile(file.Sha256))
	if at.owner != s.clusterID() {
		return blob.ErrMissing
	}
	if everyByte {
		return s.verify(ctx, at, file)
	}
	m, err := s.manifestOf(ctx, at, file)
	if err != nil {
		return err
	}
	return s.findParts(ctx, at, m.Parts)
}

// findParts checks that the parts exist and are long enough, without reading them.
func (s *Service) findParts(ctx context.Context, at place, parts []part) error {
	objects, err := s.Store.List(ctx, at.part(""))
	if err != nil {
		return err
	}
	sizes := make(map[string]uint64, len(objects))
	for _, o := range objects {
		sizes[o.Name] = uint64(o.Size)
	}
	for _, p := range parts {
		if size, found := sizes[p.Name]; !found {
			return blob.ErrMissing
		} else if size < p.Size {
			return blob.ErrShort
		}
	}
	return nil
}

// copyHere stores a file under this cluster's prefix. It reads the bytes from any copy that the store has.
func (s *Service) copyHere(ctx context.Context, file *boardpb.Attachment) error {
	// Try one byte first. An upload begins with a commit, which would be wasted on each file that is missing.
	if err := s.readAnyCopy(ctx, file, 0, min(file.Size, 1), func([]byte) error { return nil }); err != nil {
		return err
	}
	view, err := s.freshView(ctx)
	if err != nil {
		return err
	}
	r, w := io.Pipe()
	reading := concurrent.Start(func() error {
		err := s.readAnyCopy(ctx, file, 0, file.Size, func(data []byte) error {
			if _, err := w.Write(data); err != nil {
				return brokeOff(err)
			}
			return nil
		})
		w.CloseWithError(err)
		return err
	})
	u := s.newUpload("", board.SystemActor().Principal, file.Size)
	err = u.run(ctx, view, &wirepb.UploadStart{Name: file.Name, Size: file.Size}, r)
	_ = r.Close()
	// If the read has failed, that is the real cause. The exception is a refusal, which brokeOff makes when the upload stops
	// taking bytes.
	if readErr := reading(); readErr != nil && refusalIn(readErr) == nil {
		return readErr
	}
	if err == nil && u.sum != file.Sha256 {
		return errDamaged
	}
	return err
}
