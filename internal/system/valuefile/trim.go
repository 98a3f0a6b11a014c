package valuefile

import (
	"errors"
	"os"
	"runtime"
	"time"

	"raftboard/internal/system/platform"
)

const (
	trimStepBytes = 8 << 20  // writes wait while the file system frees blocks, so it gets no more at once
	leastHole     = 64 << 10 // a shorter gap is only reused
	holesPerTrim  = 1024

	triesWhenFull = 5
	cleanupTime   = 50 * time.Millisecond // the runtime does not tell when the cleanups of a collection have run
)

// Trim gives free space back to the file system: the end of the file, and on Linux also long gaps. An error harms no value.
func (s *Store) Trim() error {
	for {
		shortened, err := s.shorten()
		if !shortened || err != nil {
			return errors.Join(err, s.punchGaps())
		}
	}
}

func (s *Store) shorten() (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.size <= s.space.end {
		return false, nil
	}
	s.size = max(s.space.end, s.size-trimStepBytes)
	return true, s.file.Truncate(s.size)
}

func (s *Store) punchGaps() (err error) {
	file, isReal := s.file.(*os.File)
	if !isReal {
		return nil
	}
	s.mu.Lock()
	gaps := s.space.takeUnreturned(leastHole, holesPerTrim) // so that no value gets there meanwhile
	s.mu.Unlock()
	for _, g := range gaps {
		for at := g.offset; at < g.end() && err == nil; {
			next := min(at-at%trimStepBytes+trimStepBytes, g.end())
			err = platform.PunchHole(file, at, next-at)
			at = next
		}
		s.mu.Lock()
		s.space.free(gap{g.extent, true})
		s.mu.Unlock()
	}
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// reclaim looks for space on a full volume.
func (s *Store) reclaim() {
	runtime.GC()
	time.Sleep(cleanupTime)
	_ = s.Trim() // the next write tells whether it has helped
}
