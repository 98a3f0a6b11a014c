package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftboard/internal/concurrent"
	"raftboard/transport/filearchive"
	wirepb "raftboard/transport/pb"
)

const (
	lookEvery     = time.Minute      // how often a waiting schedule looks at the wall clock and at its newest file
	firstRetry    = 5 * time.Second  // the pause doubles with each failure to write
	longestRetry  = 5 * time.Minute  // the longest of those pauses
	startGrace    = time.Minute      // a node that has just started may lack a majority for this long without a warning
	overdueAfter  = 15 * time.Minute // a backup that takes longer is reported, because its disk may hang
	overduePerGiB = 5 * time.Minute  // added to overdueAfter for each whole GiB of the state
)

// ErrBehind is the error of Source.CatchUp on a node that is still receiving the log. It is no failure of a backup.
var ErrBehind = errors.New("the node is catching up")

// Source is the node whose state is backed up.
type Source interface {
	// CatchUp waits until the node has every write that was acknowledged before the call.
	CatchUp(ctx context.Context) error
	WriteSnapshot(w io.Writer) error
	StateBytes() uint64
	// RequiredSpace is the free space below which the node refuses writes.
	RequiredSpace() uint64
	Wall() time.Time
	// HasOwnFiles tells whether a backup must hold attached files, which FilesForBackup then gives.
	HasOwnFiles() bool
	FilesForBackup(context.Context) filearchive.Source
	Applied() uint64
	// ReplaceBefore is the log entry before which backups are to be replaced, or 0.
	ReplaceBefore() uint64
}

// Schedule takes the backups of one node. Set the exported fields before the first call.
type Schedule struct {
	Every    time.Duration // 0: the node only replaces the backups that it took earlier
	Keep     int           // at least 1, if there is a schedule
	Dir      string
	Compress bool // compress new files; only then do compressed files count towards Keep
	Logger   hclog.Logger

	BesideData bool // Dir is on the volume of the node's data
	// Fingerprint is that of the data directory. It is "" if Dir lies inside that directory, and so is copied with it.
	Fingerprint string
	// FormerDir is the default folder in the data directory, if Dir is another one and that folder still has backups.
	FormerDir string

	node, clusterID string
	lacksFiles      error   // why the newest backup lacks attached files that the store has, or nil
	owner           string  // stands for this node and its cluster
	saved           *uint64 // the size of the state at the last backup that this process took
	failures        atomic.Uint64
	held            holding   // as of the last survey
	former          *Schedule // stands for FormerDir
	ordered         uint64    // the last answer of Source.ReplaceBefore

	mu        sync.Mutex // only Run changes the fields below, and it never holds the lock while it uses the disk
	newest    file       // verified; without a name if there is none
	oldest    file
	files     int
	failure   string
	indexes   []uint64      // see BackupState
	surveyed  bool          // indexes is known
	busySince time.Time     // when the schedule began to use the disk; zero while it waits
	patience  time.Duration // how long after busySince the work counts as overdue
}

// State describes the backups for the status. It is nil if there is no schedule.
func (s *Schedule) State() *wirepb.BackupState {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	state := &wirepb.BackupState{EveryMs: s.Every.Milliseconds(), Keep: uint32(s.Keep), Directory: s.Dir, Files: uint32(s.files), Failure: s.failure}
	state.Indexes = slices.Clone(s.indexes)
	if !s.surveyed {
		state.Indexes = []uint64{0}
	}
	if s.newest.name != "" {
		state.NewestFile, state.NewestWallMs, state.NewestBytes = s.newest.name, s.newest.taken.UnixMilli(), s.newest.bytes
		state.OldestFile, state.OldestWallMs = s.oldest.name, s.oldest.taken.UnixMilli()
	}
	if busy := time.Since(s.busySince); !s.busySince.IsZero() && busy > s.patience {
		state.Failure = fmt.Sprintf("it is overdue, and has not finished after %d minutes: check that the volume of %s responds",
			busy/time.Minute, s.Dir)
	}
	return state
}

// Failures counts the attempts that failed and the files that were found damaged.
func (s *Schedule) Failures() uint64 {
	if s == nil {
		return 0
	}
	return s.failures.Load()
}

func (s *Schedule) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// Run takes backups until ctx ends.
func (s *Schedule) Run(ctx context.Context, src Source, nodeName, clusterID string) {
	s.node, s.clusterID = nodeName, clusterID
	started := time.Now()
	await := s.awaitDue
	if s.Every > 0 {
		s.findNewest(ctx, src)
	} else {
		s.owner, _, _ = s.findOwner(nodeName, clusterID) // without one, the survey reports an unknown backup
		await = s.awaitReplacement
	}
	s.survey(ctx, src)
	for await(ctx, src) {
		for pause := firstRetry; s.awaitMajority(ctx, src, started); pause = min(2*pause, longestRetry) {
			err := s.take(ctx, src)
			s.finishReplacing(ctx, src)
			if err == nil || ctx.Err() != nil {
				break
			}
			s.failed(s.withAdvice(err))
			_ = concurrent.Sleep(ctx, min(pause, cmp.Or(s.Every, pause)))
		}
	}
}

func (s *Schedule) withAdvice(err error) error {
	if errors.Is(err, errNoRoom) {
		return err
	}
	return fmt.Errorf("%w; check the volume and the permissions of %s, or choose another --backup-dir", err, s.Dir)
}

// busy notes that the schedule uses the disk until done is called. The more bytes it handles, the later it counts as overdue.
func (s *Schedule) busy(bytes uint64) (done func()) {
	since, patience := s.busySince, s.patience // of the work that this is a part of, if any
	s.update(func() { s.busySince, s.patience = time.Now(), overdueAfter+time.Duration(bytes>>30)*overduePerGiB })
	began := s.busySince
	return func() {
		if !since.IsZero() {
			patience += time.Since(began)
		}
		s.update(func() { s.busySince, s.patience = since, patience })
	}
}

// findNewest looks for the newest undamaged backup. The next backup is due one interval after that one.
func (s *Schedule) findNewest(ctx context.Context, src Source) {
	defer s.busy(src.StateBytes())()
	if s.claim() != nil { // the next backup, which is then due, reports why
		s.update(func() { s.newest, s.files = file{}, 0 })
		return
	}
	_ = os.Remove(s.attachedTemp())
	_ = os.Remove(s.tempPath()) // a crash left it; the next backup reports it if it stays
	files, _ := s.list(ctx)     // the next backup, which is then due, reports a fault of the directory
	// Skip the files that fail the check, for which examine returns nil.
	for len(files) > 0 && s.examine(ctx, files[0].name, verify) == nil {
		files = files[1:]
	}
	switch {
	case len(files) == 0:
		s.update(func() { s.newest, s.files = file{}, 0 })
	case files[0].taken.After(src.Wall()):
		s.Logger.Warn("the newest backup is dated in the future, so this node takes another", "file", s.path(files[0].name),
			"hint", "check the clock with timedatectl")
		s.update(func() { s.newest, s.files = file{}, len(files) })
	default:
		s.retain(files[0], files[1:]) // prune now, so that a lowered Keep makes room even if no new backup fits
		s.completeNewest(ctx, src)
	}
}

// awaitDue returns when the next backup is due, or false when ctx ends. It follows both clocks, because the wall clock
// can jump back, and the monotonic clock stands still while the machine sleeps.
func (s *Schedule) awaitDue(ctx context.Context, src Source) bool {
	monotonicDue := time.Now().Add(s.Every - src.Wall().Sub(s.newest.taken))
	for s.newest.name != "" {
		age := src.Wall().Sub(s.newest.taken)
		left := min(s.Every-age, time.Until(monotonicDue))
		if age < 0 || left <= 0 || !s.rest(ctx, src, min(left, lookEvery)) {
			break
		}
		// Somebody may have deleted the newest file meanwhile.
		done := s.busy(0)
		_, err := os.Stat(s.path(s.newest.name))
		done()
		if errors.Is(err, fs.ErrNotExist) {
			s.findNewest(ctx, src)
		} else if s.lacksFiles != nil {
			s.completeNewest(ctx, src)
		}
		s.finishReplacing(ctx, src)
		if s.outgrown(src) || s.needsReplacement(src) {
			break
		}
	}
	return ctx.Err() == nil
}

// outgrown tells whether to take a backup early, because the state has more than doubled since the last one. That happens after
// the first writes to a new cluster, or after a restore. It is false if the early backup would push out an old one.
func (s *Schedule) outgrown(src Source) bool {
	return s.saved != nil && src.StateBytes() > 2*(*s.saved) && s.files < s.Keep
}

// awaitMajority returns when the node has every acknowledged write, or false when ctx ends.
func (s *Schedule) awaitMajority(ctx context.Context, src Source, started time.Time) bool {
	failureBefore := s.failure // it comes back after an outage, so that the outage's warning does not stay
	for ctx.Err() == nil {
		err := src.CatchUp(ctx)
		if err == nil {
			s.update(func() { s.failure = failureBefore })
			return true
		}
		if errors.Is(err, ErrBehind) {
			s.update(func() { s.failure = failureBefore })
		} else if ctx.Err() == nil && time.Since(started) > startGrace {
			s.failed(fmt.Errorf("%w; the node keeps trying, so bring a majority of the nodes back, or let it catch up if they are running", err))
		}
		_ = concurrent.Sleep(ctx, min(firstRetry, cmp.Or(s.Every, firstRetry)))
	}
	return false
}

func (s *Schedule) take(ctx context.Context, src Source) error {
	defer s.busy(src.StateBytes())()
	began, size := time.Now(), src.StateBytes()
	// The new file counts before it is complete, since it may hold what is erased meanwhile.
	applied := src.Applied()
	s.update(func() { s.indexes = append(s.indexes, applied) })
	made, err := s.write(ctx, src, src.Wall().Truncate(time.Second))
	if err != nil {
		return err
	}
	s.saved = &size
	s.Logger.Info("took a backup", "file", s.path(made.name), "bytes", made.bytes, "index", made.index, "took", time.Since(began).Round(time.Millisecond).String())
	delete(s.held.indexes, made.name) // it may have taken the place of an older file
	if s.Every == 0 {
		s.update(func() { s.newest, s.failure = made, "" })
		return nil
	}
	files, err := s.list(ctx)
	if err != nil {
		return err
	}
	s.retain(made, slices.DeleteFunc(files, func(f file) bool { return f.name == made.name }))
	if s.lacksFiles != nil { // removing the old backups may have made room
		s.completeNewest(ctx, src)
	}
	return nil
}

// completeNewest copies the attached files that the newest backup still lacks, and reports it if that fails.
func (s *Schedule) completeNewest(ctx context.Context, src Source) {
	const lacking = "it holds the boards, but not all attached files"
	s.lacksFiles = s.copyAttached(ctx, src, s.newest.name)
	switch {
	case ctx.Err() != nil:
	case s.lacksFiles != nil:
		s.failed(fmt.Errorf(lacking+": %w", s.withAdvice(s.lacksFiles)))
	case strings.HasPrefix(s.failure, lacking):
		s.update(func() { s.failure = "" })
	}
}

// retain makes a verified file the newest, and removes what it replaces.
func (s *Schedule) retain(newest file, older []file) {
	remain, err := s.prune(older)
	err = errors.Join(err, s.pruneAttached())
	oldest := newest
	if kept := min(s.Keep-1, len(older)); kept > 0 {
		oldest = older[kept-1]
	}
	s.update(func() {
		s.newest, s.oldest = newest, oldest
		s.files = remain + 1 // the older files that remain, and the newest
		s.failure = ""
	})
	if err != nil {
		s.failed(fmt.Errorf("its file is whole, but an old one cannot be removed: %w; delete that one yourself", err))
	}
}

// failed counts every failure, but logs only one that differs from the last.
func (s *Schedule) failed(err error) {
	s.failures.Add(1)
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	if text != s.failure {
		s.Logger.Error("a backup failed", "error", text)
	}
	s.update(func() { s.failure = text })
}
