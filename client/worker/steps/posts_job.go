package steps

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// StepVariable tells the command of a step the name of that step.
const StepVariable = "RAFTBOARD_STEP"

// PostingJob is the attempt from which a post comes.
type PostingJob struct {
	Board       string
	Incarnation string // of that board, if the post may be going to another cluster
	Lease       *boardpb.LeaseRef
	// Loop is the session on the board that got the lease.
	Loop string
	// Call returns an id for the next post, given the digest of that post. No other post of the attempt gets the same id.
	// If Call is nil, posts are not recorded.
	Call func(ctx context.Context, digest string) (string, error)
	// IsUnnumbered says that Call gives equal posts the same id after all. The second of them in an attempt is then refused.
	IsUnnumbered bool
	// Step names the step in which the caller runs, or returns "".
	Step func(ctx context.Context) string
	// During names the running steps that may be making the post, if the caller cannot tell.
	During []string
	// TakeName reserves the name of a post for the rest of the attempt, or returns ErrNameTaken. If it is nil, the job itself
	// must see to that.
	TakeName func(name string) (giveBack func(), _ error)
}

// ErrNameTaken says that another post of the attempt has this name.
var ErrNameTaken = errors.New("the name is taken")

type jobKey struct{}

// WithPostingJob names the job of a caller in another process.
func WithPostingJob(ctx context.Context, job *PostingJob) context.Context {
	return context.WithValue(ctx, jobKey{}, job)
}

// PostingJobIn returns what WithPostingJob was given, or nil.
func PostingJobIn(ctx context.Context) *PostingJob {
	job, _ := ctx.Value(jobKey{}).(*PostingJob)
	return job
}

// handleParts is a constant: it splits a lease's handle into the key, the generation and the ids. The package that makes
// handles imports the client, so it cannot be used here.
var handleParts = lazyregexp.New(`^(.+)\.(\d+)\.([a-z2-7]{29})$`)

// InheritedJob returns the job for which a worker has started this process, or nil. A process that works on a batch of items has no
// single job. It gets nil and inBatch, until it sets RAFTBOARD_LEASE to the lease of one item.
func InheritedJob() (job *PostingJob, inBatch bool) {
	handle := os.Getenv("RAFTBOARD_LEASE")
	parts := handleParts.FindStringSubmatch(handle)
	if parts == nil {
		return nil, os.Getenv("RAFTBOARD_BATCH_ITEM") != ""
	}
	generation, _ := strconv.ParseUint(parts[2], 10, 64) // the board refuses one that is too large
	encoding := base32.StdEncoding.WithPadding(base32.NoPadding)
	// ids begins with 8 bytes of the board's incarnation, and then has 8 bytes of the loop's id.
	ids, _ := encoding.DecodeString(strings.ToUpper(parts[3])) // the syntax admits only what decodes
	return &PostingJob{
		Board:       os.Getenv("RAFTBOARD_BOARD"),
		Loop:        fmt.Sprintf("l-%x", ids[8:16]),
		Incarnation: fmt.Sprintf("b-%x", ids[:8]),
		Lease:       &boardpb.LeaseRef{Key: strings.ReplaceAll(parts[1], "~", "/"), Generation: generation},
		Step:        inheritedStep,
		TakeName: func(name string) (func(), error) {
			return takeName(os.Getenv("RAFTBOARD_IN"), handle, name)
		},
		Call: func(ctx context.Context, digest string) (string, error) {
			// Equal posts of one step have the same hash, and a number tells them apart.
			postHash := Hash(inheritedStep(ctx), digest)
			number, err := takeNumber(os.Getenv("RAFTBOARD_IN"), "post-"+Hash(handle, postHash))
			if err != nil {
				return "", fmt.Errorf("a job counts its posts in the directory above $RAFTBOARD_IN: %w; "+
					"let the job write there, or empty RAFTBOARD_LEASE to post anew in every attempt", err)
			}
			return fmt.Sprint(postHash, "-", number), nil
		},
	}, false
}

func inheritedStep(ctx context.Context) string { return cmp.Or(StepIn(ctx), os.Getenv(StepVariable)) }

// takeName reserves a name among the processes of a job, by creating a file beside inputDir. Python and TypeScript use the same file.
func takeName(inputDir, handle, name string) (giveBack func(), _ error) {
	const purpose = "a job notes the names of its children in the directory above $RAFTBOARD_IN"
	if inputDir == "" {
		return nil, errors.New(purpose + ", and that variable is empty; pass it on to this process")
	}
	path := filepath.Join(filepath.Dir(inputDir), fmt.Sprintf("name-%x", sha256.Sum256([]byte(handle+name))))
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	switch {
	case errors.Is(err, fs.ErrExist):
		return nil, ErrNameTaken
	case err != nil:
		return nil, fmt.Errorf("%s: %w; let the job write there", purpose, err)
	}
	// If the file cannot be removed, the name stays taken, which is safe.
	return func() { _ = os.Remove(path) }, file.Close()
}

// takeNumber gives 1, 2, 3 … to the processes of a job. A process takes a number by creating a file for it, which needs no locks.
// The files lie beside inputDir, which is the value of RAFTBOARD_IN.
func takeNumber(inputDir, name string) (int, error) {
	if inputDir == "" {
		return 0, errors.New("that variable is empty")
	}
	path := func(number int) string { return filepath.Join(filepath.Dir(inputDir), fmt.Sprint(name, "-", number)) }
	taken := 0
	// Find the highest number taken by a binary search. The numbers have no gaps, and there may be thousands.
	for stride := 1 << 20; stride > 0; stride /= 2 {
		if _, err := os.Stat(path(taken + stride)); err == nil {
			taken += stride
		}
	}
	for number := taken + 1; ; number++ {
		file, err := os.OpenFile(path(number), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
		if err == nil {
			return number, file.Close()
		}
		if !errors.Is(err, fs.ErrExist) {
			return 0, err
		}
	}
}
