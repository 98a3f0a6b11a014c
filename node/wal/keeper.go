package wal

import (
	"errors"
	"fmt"
	"sync"

	"raftboard/internal/platform"
)

// keeper does off the path of an append what changes the directory: it makes the next segment
// ready, one ahead, and removes segments of which nothing is left.
type keeper struct {
	files Files
	size  int64
	fail  func(error) // told of a segment that cannot be removed

	wanted chan uint64 // the number of the segment to make; at most one is asked for at a time
	made   chan spare
	wake   chan struct{}   // there is something to remove
	asked  chan chan error // somebody waits until all is removed
	stop   chan struct{}
	done   sync.WaitGroup

	closed []uint64 // dead segments whose files are still there; only run uses it

	mu   sync.Mutex
	dead []*segment // bounded by the segments there were
}

// spare is a segment of zeros that is sure to be there, or why there is none.
type spare struct {
	segment *segment
	err     error
}

func newKeeper(files Files, size int64, fail func(error)) *keeper {
	k := &keeper{files: files, size: size, fail: fail, wanted: make(chan uint64, 1), made: make(chan spare, 1),
		wake: make(chan struct{}, 1), asked: make(chan chan error), stop: make(chan struct{})}
	k.done.Go(k.run)
	return k
}

func (k *keeper) run() {
	for {
		select {
		case <-k.stop:
			return
		case n := <-k.wanted:
			s, err := k.prepare(n)
			k.made <- spare{s, err}
		case <-k.wake:
			_ = k.removeOrFail() // a file that is in use goes with the next removal
		case answer := <-k.asked:
			answer <- k.removeOrFail()
		}
	}
}

// removeOrFail returns nil if no dead segment is left.
func (k *keeper) removeOrFail() error {
	err := k.removeDead()
	if err != nil && !platform.IsInUse(err) { // a backup program on Windows may have a file open
		k.fail(err)
	}
	return err
}

// awaitRemoved removes the dead segments now, and syncs the directory.
func (k *keeper) awaitRemoved() error {
	answer := make(chan error, 1)
	select {
	case k.asked <- answer:
		return <-answer
	case <-k.stop:
		return errClosed
	}
}

// take answers the segment of a number, which was asked for before. One that could not be made
// then may be possible now.
func (k *keeper) take(number uint64) (*segment, error) {
	s := <-k.made
	if s.err != nil {
		k.wanted <- number
		s = <-k.made
	}
	if s.err != nil {
		k.made <- s // for the next one who asks
		return nil, fmt.Errorf("make segment %s of the log: %w", segmentName(number), s.err)
	}
	k.wanted <- number + 1
	return s.segment, nil
}

// zeroStep is how much is written and synced at a time: little enough that an append that
// wants the disk meanwhile hardly waits.
const zeroStep = 256 << 10

// prepare fills a file with zeros, whatever there is of it. Its blocks are then all there, and
// a sync of an append has nothing but data to write.
func (k *keeper) prepare(number uint64) (_ *segment, err error) {
	file, err := k.files.Open(segmentName(number))
	if err != nil {
		return nil, err
	}
	zeros := make([]byte, min(zeroStep, k.size))
	for at := int64(0); at < k.size && err == nil; at += int64(len(zeros)) {
		select {
		case <-k.stop:
			err = errClosed
			continue
		default:
		}
		if _, err = file.WriteAt(zeros[:min(int64(len(zeros)), k.size-at)], at); err == nil {
			err = file.Sync()
		}
	}
	if err == nil {
		err = k.files.Sync()
	}
	if err != nil {
		file.Close() // what there is of it is filled at the next attempt
		return nil, err
	}
	return &segment{number: number, file: file}, nil
}

// remove lets segments go that hold nothing any more.
func (k *keeper) remove(dead []*segment) {
	if len(dead) == 0 {
		return
	}
	k.mu.Lock()
	k.dead = append(k.dead, dead...)
	k.mu.Unlock()
	select {
	case k.wake <- struct{}{}:
	default: // it is awake
	}
}

func (k *keeper) removeDead() error {
	k.mu.Lock()
	dead := k.dead
	k.dead = nil
	k.mu.Unlock()
	for _, s := range dead {
		if err := s.close(); err != nil {
			return err
		}
		k.closed = append(k.closed, s.number)
	}
	for len(k.closed) > 0 {
		if err := k.files.Remove(segmentName(k.closed[0])); err != nil {
			return err
		}
		k.closed = k.closed[1:]
	}
	return k.files.Sync()
}

// close ends the keeper. Files that it did not get to remove are removed at the next start.
func (k *keeper) close() (err error) {
	close(k.stop)
	k.done.Wait()
	for _, s := range k.dead {
		err = errors.Join(err, s.close())
	}
	select {
	case s := <-k.made:
		if s.segment != nil {
			err = errors.Join(err, s.segment.close())
		}
	default:
	}
	return err
}
