package stored

import (
	"cmp"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A sweep is the garbage collection of attachments. The leader calls Plan to find the records that are due, and proposes
// them. Every node then applies Sweep, which discards abandoned uploads and the files that no board has used for the
// grace period.

// MaxSwept bounds each list of a sweep.
const MaxSwept = 256

const (
	// A file that is uploaded but not yet attached is "awaited" by the board that it was uploaded for.
	awaitedMs            = 3_600_000 // how long an awaited file counts against that board's limit
	leastAwaitedMs       = 60_000    // an awaited file stays at least this long, however short the grace period is
	leastIdleMs          = 20_000    // an idle upload is abandoned after the grace period, kept between this and mostIdleMs
	mostIdleMs           = 3_600_000
	never          int64 = math.MaxInt64
)

// survey is the facts by which Plan and Sweep judge. Sweep gathers them again, so a plan that is out of date does no
// harm.
type survey struct {
	graceMs  int64
	users    map[string][]string // by hash: the boards that refer to a file
	complete bool                // if false, users may lack a board, so no file may be removed
}

func (s survey) abandonedAt(u *boardpb.Upload) int64 {
	if u == nil || u.Discarded {
		return never
	}
	if u.Erased {
		return u.TMs + leastAwaitedMs
	}
	return u.TMs + min(mostIdleMs, max(s.graceMs, leastIdleMs))
}

func (s survey) removedAt(f *boardpb.StoredFile) int64 {
	switch {
	case len(f.Boards) > 0 || !s.complete:
		return never
	case f.Erased && len(f.AwaitedBy) > 0: // an erasure must not fail the write that is about to attach it
		return never
	case f.Erased:
		return 0
	case len(f.AwaitedBy) > 0:
		return f.TMs + max(s.graceMs, leastAwaitedMs)
	}
	return f.TMs + s.graceMs
}

func awaitedUntil(f *boardpb.StoredFile) int64 {
	if len(f.AwaitedBy) == 0 {
		return never
	}
	return f.TMs + awaitedMs
}

// Plan lists the sweeps that would change something at the board time nowT. nextDueT is when the next one is due, or 0 if none
// is.
func Plan(v *state.View, nowT int64) (sweeps []*boardpb.AttachmentSweep, nextDueT int64) {
	s := survey{graceMs: v.AttachmentGraceMs()}
	if n, _ := v.StoredTotals(); n > 0 {
		s.users, s.complete = v.FileUsers()
	}
	// due tells whether the time t has come. It also keeps the earliest of the future times in nextDueT.
	due := func(t int64) bool {
		if t > nowT && t != never {
			nextDueT = min(cmp.Or(nextDueT, t), t)
		}
		return t <= nowT
	}
	sweeps = s.planErasure(v, due)
	var files, abandoned []string
	for f := range v.StoredFiles() {
		usersChanged := !slices.Equal(f.Boards, s.users[f.Sha256])
		outlivesErasure := f.Erased && len(f.Boards) > 0
		if usersChanged || outlivesErasure || due(min(s.removedAt(f), awaitedUntil(f))) {
			files = append(files, f.Sha256)
		}
	}
	for u := range v.Uploads() {
		if due(s.abandonedAt(u)) {
			abandoned = append(abandoned, u.Id)
		}
	}
	for some := range slices.Chunk(files, MaxSwept) {
		sweeps = append(sweeps, &boardpb.AttachmentSweep{Files: some})
	}
	for some := range slices.Chunk(abandoned, MaxSwept) {
		sweeps = append(sweeps, &boardpb.AttachmentSweep{Abandoned: some})
	}
	return sweeps, nextDueT
}

// Sweep brings the records of the files and uploads that o lists up to date.
func Sweep(st *state.State, c *boardpb.Command, o *boardpb.AttachmentSweep) *boardpb.Result {
	s := survey{graceMs: cmp.Or(st.Cluster().AttachmentGraceMs, limits.DefaultAttachmentGraceMs)}
	files := slices.Concat(o.Files, o.ErasedFiles, o.Unclaimed)
	s.users, s.complete = st.FileUsers(files)
	if o.SweptIndex > st.Cluster().SweptIndex {
		st.SetCluster(func(c *boardpb.ClusterRecord) { c.SweptIndex = min(o.SweptIndex, c.BackupsIndex) })
	}
	x := st.BeginTxn(state.ClusterBoard, c)
	markErased(x, o)
	for _, sha := range files {
		if f := x.StoredFile(sha); f != nil {
			x.PutStoredFile(f.Sha256, s.swept(x, proto.CloneOf(f)))
		}
	}
	for _, id := range o.Abandoned {
		if u := x.Upload(id); s.abandonedAt(u) <= x.T() {
			discard(x, u, u.Sha256)
		}
	}
	for _, id := range o.Deleted { // the bytes of these discarded uploads have left the store, so their records go too
		if x.Upload(id).GetDiscarded() {
			x.PutUpload(id, nil)
		}
	}
	return commit(x)
}

// swept updates and returns f, which is a copy of a file's record. If the file is due for removal, it discards the file's
// bytes and returns nil.
func (s survey) swept(x *state.Txn, f *boardpb.StoredFile) *boardpb.StoredFile {
	if awaitedUntil(f) <= x.T() {
		f.AwaitedBy = nil
	}
	// The last board has stopped using the file, so the grace period starts now.
	if len(f.Boards) > 0 && len(s.users[f.Sha256]) == 0 {
		f.TMs = x.T()
	}
	f.Boards = s.users[f.Sha256]
	if len(f.Boards) > 0 { // the file is another record's, and backups of that record need the grace period
		f.Erased = false
	}
	if s.removedAt(f) > x.T() {
		return f
	}
	discardBytesOf(x, f)
	return nil
}
