package valuefile

import (
	"errors"
	"os"
	"runtime"
	"time"

	"raftboard/internal/platform"
)

const (
	trimStepBytes  = 8 << 20  // the most that is freed in one system call, because writes wait meanwhile
	leastHole      = 64 << 10 // a shorter gap goes back to the file system only through TrimShortGaps
	leastShortHole = 4 << 10  // one block of the file system
	holesPerTrim   = 1024
	shortGapRounds = 8

	triesWhenFull = 5
	cleanupTime   = 50 * time.Millisecond // the runtime does not tell when the cleanups of a collection have run
)

// Trim gives free space back to the file system: the end of the file, and on Linux also long gaps. An error harms no value.
func (s *Store) Trim() error {
	for {
		shortened, err := s.shorten()
		if !shortened || err != nil {
			return errors.Join(err, s.punchGaps(leastHole))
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

// TrimShortGaps gives back the gaps that are too short for Trim. A purge of one board leaves such gaps between the values of
// another. Freeing them splits the file into many pieces, so it is for a volume that is nearly full. Each call does a bounded
// part.
func (s *Store) TrimShortGaps() (err error) {
	for round := 0; round < shortGapRounds && err == nil; round++ {
		err = s.punchGaps(leastShortHole)
	}
	return err
}

func (s *Store) punchGaps(leastLength int64) (err error) {
	file, isReal := s.file.(*os.File)
	if !isReal {
		return nil
	}
	s.mu.Lock()
	// The gaps leave the free space while their holes are punched, so that no new value is put there meanwhile.
	gaps := s.space.takeUnreturned(leastLength, holesPerTrim)
	s.mu.Unlock()
	for _, g := range gaps {
		for at := g.offset; at < g.end() && err == nil; {
			// Each piece ends at the next multiple of trimStepBytes, or with the gap.
			next := min(at-at%trimStepBytes+trimStepBytes, g.end())
			err = platform.PunchHole(file, at, next-at)
			at = next
		}
		s.mu.Lock()
		s.giveBack(gap{extent: g.extent, returned: true})
		s.mu.Unlock()
	}
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// reclaim looks for space on a full volume.
func (s *Store) reclaim() {
	if s.Full != nil {
		s.Full()
	}
	// A collection frees the space of the values that nobody refers to any more.
	runtime.GC()
	time.Sleep(cleanupTime)
	_ = s.Trim() // the next write tells whether it has helped
}
