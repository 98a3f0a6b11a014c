package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/worker/attachfile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/errcode"
)

// Uploader sends files a few at a time, in the order in which they were added, and each of them once.
type Uploader struct {
	meter
	// Patience is how long a file may wait for the store, or for room on the board.
	Patience time.Duration

	board    *client.Board
	settings *boardpb.BoardSettings
	queue    []*Upload
	known    map[uploadID]*Upload
	warned   sync.Once
	refused  atomic.Bool // some file has had to wait
	tight    bool        // room is short, so the files go one by one: even a duplicate takes room while it is sent
}

type uploadID struct {
	File
	onlyHash bool
}

// Upload is a file in the queue of an Uploader.
type Upload struct {
	uploadID
	done   chan struct{}
	stored *boardpb.Attachment
	err    error
}

// NewUploader takes the limits from the board's settings.
func NewUploader(console *cli.Console, b *client.Board, settings *boardpb.BoardSettings) *Uploader {
	return &Uploader{meter: meter{console: console, verb: "uploading"}, board: b, settings: settings, known: map[uploadID]*Upload{}}
}

// CheckSizes refuses files that are too large for one version, together with the files that it carries over from the
// version before.
func (u *Uploader) CheckSizes(files []File, kept ...*boardpb.Attachment) error {
	return u.asError(attachfile.CheckSizes(u.settings, files, kept...))
}

func (u *Uploader) asError(refused *boardpb.Result) error {
	if refused == nil {
		return nil
	}
	return cli.Refusal(refused.Code, refused.Message, u.console.NodeHint(refused.Hint, refused.HintWording))
}

// CheckRoom refuses the queued files if the board would take only some of them. A single file needs no check, because
// the node refuses it in time. Content that is already stored takes no room, but a client cannot ask which content is stored. So if
// the files might fit for that reason, as when a broken post is repeated, CheckRoom only warns.
func (u *Uploader) CheckRoom(ctx context.Context) error {
	if u.files < 2 || u.Patience > 0 {
		return nil
	}
	stats, _, err := u.board.Stats(ctx, client.ReadOptions{})
	// a token that is limited to some keys may not read the stats, so only the limit counts
	if err != nil && !errors.Is(err, client.ErrForbidden) {
		return cli.Refused(err)
	}
	limit := attachfile.BoardLimit(u.settings)
	left := limit - min(limit, stats.GetAttachmentBytes())
	if uint64(u.total) <= left {
		return nil
	}
	oneIsTooLarge := slices.ContainsFunc(u.queue, func(one *Upload) bool { return !one.onlyHash && one.Size > left })
	if oneIsTooLarge || u.contentExceeds(ctx, limit) {
		return cli.Refusal(boardpb.Code_CODE_LIMIT_ATTACHMENTS,
			fmt.Sprintf("%s do not fit, because the board has room for at most %s; nothing was sent", u.Sum(), render.Bytes(left)),
			u.console.Hint("remove finished items with {purge-done PATTERN}, or an operator raises the limit with {board-settings max_board_attachment_bytes=SIZE}"))
	}
	u.console.Warn("warning: the board has room for %s, so %s fit only if enough of them are copies or are stored already", render.Bytes(left), u.Sum())
	u.tight = true
	return ctx.Err()
}

// contentExceeds tells whether the queued files exceed a limit, if equal ones count once. It hashes only the files that have the same
// size as another file.
func (u *Uploader) contentExceeds(ctx context.Context, limit uint64) bool {
	ofSize := map[uint64]int{} // how many files have each size
	seen := map[string]bool{}  // the hashes so far
	total := uint64(u.total)
	for _, one := range u.queue {
		ofSize[one.Size]++
	}
	for _, one := range u.queue {
		if total <= limit || ctx.Err() != nil {
			return false
		}
		if one.onlyHash || ofSize[one.Size] == 1 {
			continue
		}
		if file, err := hashFile(one.File); err == nil { // otherwise its upload says what is wrong
			if seen[file.Sha256] {
				total -= one.Size
			}
			seen[file.Sha256] = true
		}
	}
	return total > limit
}

// Add queues files, before Start. With onlyHash they are only hashed and not sent, so a write cannot attach them.
func (u *Uploader) Add(files []File, onlyHash bool) (uploads []*Upload) {
	for _, f := range files {
		id := uploadID{f, onlyHash}
		if u.known[id] == nil {
			u.known[id] = &Upload{uploadID: id, done: make(chan struct{})}
			u.queue = append(u.queue, u.known[id])
			if !onlyHash {
				u.expect(f.Size)
			}
		}
		uploads = append(uploads, u.known[id])
	}
	return uploads
}

// Start works through the queue until stop is called. After a failure it starts no further file.
func (u *Uploader) Start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := concurrent.Start(func() error {
		group, healthy := errgroup.WithContext(ctx)
		group.SetLimit(atOnce)
		if u.tight {
			group.SetLimit(1)
		}
		for n, one := range u.queue {
			// An earlier file waits for room. Let it finish first, or later files would take that room.
			if u.refused.Swap(false) {
				_, _ = Await(u.queue[:n])
			}
			one.err = context.Cause(healthy)
			if one.err != nil {
				close(one.done)
				continue
			}
			group.Go(func() error {
				defer close(one.done)
				if one.onlyHash {
					one.stored, one.err = hashFile(one.File)
				} else {
					one.stored, one.err = u.send(ctx, one.File)
				}
				return one.err
			})
		}
		return group.Wait()
	})
	return func() {
		cancel()
		_ = ended() // each Upload has its error
		u.erase()
	}
}

func (u *Uploader) send(ctx context.Context, f File) (*boardpb.Attachment, error) {
	in, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	before, err := in.Stat() // hours may have passed since it was found
	if err != nil {
		return nil, err
	}
	opts := u.options()
	deadline := time.Now().Add(u.Patience)
	for {
		stored, err := u.board.Upload(ctx, f.Name, in, before.Size(), opts)
		// A byte beyond the expected end means that the upload has missed a part of the file.
		if more, _ := in.ReadAt(make([]byte, 1), before.Size()); err == nil && more > 0 {
			return nil, fmt.Errorf("%q is longer than its size said; attach a copy of it, to which nothing writes", f.Path)
		}
		if !errcode.HoldsUpFiles(RefusalIn(err)) || time.Until(deadline) <= 0 {
			return stored, err
		}
		u.refused.Store(true)
		u.warned.Do(func() {
			u.erase()
			u.console.Warn("warning: trying again for up to %v: %s", u.Patience.Round(time.Second), u.console.ErrorText(err))
		})
		if err := concurrent.Sleep(ctx, min(2*time.Second, time.Until(deadline))); err != nil {
			return nil, err
		}
	}
}

// RefusalIn returns what a node or this program has refused a transfer with, or nil.
func RefusalIn(err error) *boardpb.Result {
	if refused, is := errors.AsType[*exitcode.Refused](cli.Refused(err)); is {
		return refused.Result
	}
	return nil
}

// Arrived tells whether Await would succeed at once.
func Arrived(uploads []*Upload) bool {
	for _, one := range uploads {
		select {
		case <-one.done:
			if one.err != nil {
				return false
			}
		default:
			return false
		}
	}
	return true
}

// Await returns what a write needs in order to attach the files.
func Await(uploads []*Upload) (stored []*boardpb.Attachment, err error) {
	for _, one := range uploads {
		<-one.done
		if one.err != nil {
			return nil, one.err
		}
		stored = append(stored, one.stored)
	}
	return stored, nil
}
