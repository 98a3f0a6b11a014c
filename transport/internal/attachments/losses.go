package attachments

import (
	"context"
	"errors"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/internal/blob"
)

const recheckRestRatio = 10 // a recheck may read a whole file, so it rests so many times as long

// losses are the files that this node has found missing or damaged since its start. A repair may go through another
// node, or straight to the store, so each status makes this node look again.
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

// recheckLosses forgets the files that are sound again or that no board has, up to the first that is still lost.
func (s *Service) recheckLosses(ctx context.Context) error {
	began := time.Now()
	if began.Before(s.losses.restUntil) {
		return nil
	}
	defer func() { s.losses.restUntil = time.Now().Add(recheckRestRatio * time.Since(began)) }()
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

// recheck begins at the block that failed before, so that each status reads little of a file that stays damaged.
func (s *Service) recheck(ctx context.Context, l *loss) error {
	if err := s.checkOwnCopy(ctx, l.file, false); err != nil || !l.damaged {
		return err
	}
	return s.read(ctx, placeOf(s.node().View().StoredFile(l.file.Sha256)), l.file, l.badFrom, l.file.Size, func(sound []byte) error {
		l.badFrom += uint64(len(sound))
		return nil
	})
}

// lossWarning names no file, because a credential for other keys may read the status too.
func (s *Service) lossWarning() string {
	if s.losses.exist() {
		s.losses.recheck.expire()
		s.losses.recheck.awaitBriefly()
	}
	if !s.losses.exist() {
		return ""
	}
	return "attached files are missing or damaged; `raftboard attachments check --verify` names them"
}
