package attachments

import (
	"context"
	"errors"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/blob"
)

// recheckRestRatio makes the pause after a recheck this many times as long as the recheck took, because it may read a whole file.
const recheckRestRatio = 10

// losses are the files that this node has found missing or damaged since its start. A repair may go through another
// node, or straight to the store, so each request for the node's status makes it look again.
type losses struct {
	files     sync.Map // *loss by hash
	recheck   cachedTest
	restUntil time.Time // only the recheck uses it
}

type loss struct {
	file    *boardpb.Attachment
	damaged bool
	badFrom uint64 // where the last recheck failed
}

func (l *losses) add(file *boardpb.Attachment, cause error) {
	l.files.Store(file.Sha256, &loss{file: file, damaged: !errors.Is(cause, blob.ErrMissing)})
}

func (l *losses) exist() bool {
	for range l.files.Range {
		return true
	}
	return false
}

// recheckLosses forgets the lost files that are sound again, or that no board refers to any more. It stops at the first file that
// is still lost.
func (s *Service) recheckLosses(ctx context.Context) error {
	began := time.Now()
	if began.Before(s.losses.restUntil) {
		return nil
	}
	defer func() { s.losses.restUntil = time.Now().Add(recheckRestRatio * time.Since(began)) }()
	// users lists the boards that refer to each file. It is incomplete during a fork or a restore, and then any file may be in
	// use.
	users, complete := s.node().View().FileUsers()
	for sum, value := range s.losses.files.Range {
		if l := value.(*loss); !complete || len(users[l.file.Sha256]) > 0 {
			if err := s.recheck(ctx, l); err != nil {
				return err
			}
		}
		s.losses.files.CompareAndDelete(sum, value)
	}
	return nil
}

// recheck returns nil if a lost file is sound again. It reads a damaged file from the block that failed before, so that little is
// read of a file that stays damaged.
func (s *Service) recheck(ctx context.Context, l *loss) error {
	const everyByte = false // only check that the parts exist, which is enough for a file that was missing
	if err := s.checkOwnCopy(ctx, l.file, everyByte); err != nil || !l.damaged {
		return err
	}
	return s.read(ctx, placeOf(s.node().View().StoredFile(l.file.Sha256)), l.file, l.badFrom, l.file.Size, func(sound []byte) error {
		l.badFrom += uint64(len(sound))
		return nil
	})
}

// lossWarning returns the status's warning about lost files, or "". It names no file, because the status is also read by callers
// who may not see that file's key.
func (s *Service) lossWarning() string {
	if s.losses.exist() { // start recheckLosses, which may clear them
		s.losses.recheck.expire()
		s.losses.recheck.awaitBriefly()
	}
	if !s.losses.exist() {
		return ""
	}
	return "attached files are missing or damaged; `raftboard attachments check --verify` names them"
}
