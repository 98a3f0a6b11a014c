package boards

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/filearchive"
)

const (
	// Each upload takes some commits, so small files are sent side by side. Each of them is in memory meanwhile.
	smallFileBytes = 1 << 20
	filesAtOnce    = 8
)

// savedFiles is what a reading learns of the attached files of a backup.
type savedFiles struct {
	byBoard map[string]filearchive.Sizes // those that the records refer to
	archive filearchive.Contents         // those at the backup's end
	beside  map[string]string            // by SHA-256, the paths of those beside a scheduled backup
}

func (f *savedFiles) take(r *boardpb.SnapshotRecord) error {
	files := state.FilesOf(r)
	if len(files) == 0 {
		return nil
	}
	if f.byBoard == nil {
		f.byBoard = map[string]filearchive.Sizes{}
	}
	if f.byBoard[r.Board] == nil {
		f.byBoard[r.Board] = filearchive.Sizes{}
	}
	f.byBoard[r.Board].Add(files)
	return nil
}

// readArchive checks what follows the records.
func (f *savedFiles) readArchive(r io.Reader) (err error) {
	f.archive, err = filearchive.Read(r, nil)
	return err
}

func (f *savedFiles) referenced() filearchive.Sizes {
	all := filearchive.Sizes{}
	for _, files := range f.byBoard {
		maps.Copy(all, files)
	}
	return all
}

func (f *savedFiles) holds(sum string) bool {
	_, inArchive := f.archive.Whole[sum]
	return inArchive || f.beside[sum] != ""
}

// lookBeside finds sound copies of the files in the folder that scheduled backups share. Any node's copy will do.
func (f *savedFiles) lookBeside(ctx context.Context, backup string) error {
	path, err := filepath.EvalSymlinks(backup)
	if backup == userfile.Standard || err != nil { // a pipe has nothing beside it
		return nil
	}
	folder := filepath.Join(filepath.Dir(path), filearchive.Folder)
	nodes, err := os.ReadDir(folder)
	if errors.Is(err, os.ErrPermission) && len(f.byBoard) > 0 {
		return err
	}
	f.beside = map[string]string{}
	for sum := range f.referenced() {
		for _, node := range nodes {
			// The name comes from the backup, and must not lead out of the folder.
			candidate := filepath.Join(folder, node.Name(), filepath.Base(sum))
			if !f.holds(sum) && ctx.Err() == nil && filearchive.CheckFile(candidate, sum) == nil {
				f.beside[sum] = candidate
			}
		}
	}
	return ctx.Err()
}

// noteFiles says which attached files a backup holds and lacks. It returns the command's answer with their numbers and sizes added.
func (a *app) noteFiles(f *savedFiles, answer render.Object) render.Object {
	all, held, lacking := f.referenced(), filearchive.Sizes{}, filearchive.Sizes{}
	if len(all) == 0 {
		return answer
	}
	for sum, size := range all {
		if f.holds(sum) {
			held[sum] = size
		} else {
			lacking[sum] = size
		}
	}
	if len(held) > 0 {
		a.console.Warn("note: this copy holds %s (%s)", cli.CountOf(len(held), "attached file"), render.Bytes(held.Bytes()))
	}
	if len(lacking) > 0 {
		a.console.Warn("note: this copy holds only references to %s (%s); with --attachments, back up that store too; "+
			"without it, keep a scheduled backup beside its folder %s",
			cli.CountOf(len(lacking), "attached file"), render.Bytes(lacking.Bytes()), filearchive.Folder)
	}
	return append(answer, render.Obj("referenced_files", len(all), "referenced_bytes", all.Bytes(), "held_files", len(held), "held_bytes", held.Bytes())...)
}

// unsavedFiles returns an error if the node could not put files of its own store into a backup that was written.
func (a *app) unsavedFiles(f *savedFiles) error {
	if len(f.archive.Lost) == 0 {
		return nil
	}
	return &exitcode.Error{Status: exitcode.Other,
		Msg:  "the copy is written, but lacks " + cli.CountOf(len(f.archive.Lost), "attached file") + " that the node could not read",
		Hint: a.console.Hint("keep it; to name the files: {attachments-check --verify}")}
}

// restoreFiles sends those of the wanted files that the backup holds. If the cluster cannot take files at all, it only says so,
// because the boards are worth restoring without them. The check after the restore then fails.
func (a *app) restoreFiles(ctx context.Context, c *client.Client, file savedFile, wanted filearchive.Sizes) error {
	wanted = maps.Clone(wanted)
	maps.DeleteFunc(wanted, func(sum string, _ uint64) bool { return !file.files.holds(sum) })
	if len(wanted) == 0 {
		return nil
	}
	a.console.Warn("restoring %s (%s)", cli.CountOf(len(wanted), "attached file"), render.Bytes(wanted.Bytes()))
	sending, ctx := errgroup.WithContext(ctx)
	sending.SetLimit(filesAtOnce)
	err := file.eachAttached(wanted, func(sum string, size uint64, content io.Reader) error {
		if size > smallFileBytes {
			return c.Cluster().RestoreAttachment(ctx, sum, &onePass{r: content}, int64(size))
		}
		data, err := io.ReadAll(content)
		if err != nil {
			return err
		}
		sending.Go(func() error { return c.Cluster().RestoreAttachment(ctx, sum, bytes.NewReader(data), int64(size)) })
		return ctx.Err()
	})
	err = cmp.Or(sending.Wait(), err)
	if refused, is := errors.AsType[*client.Error](err); is && takesNoFiles(refused.Result) {
		a.console.WarnOfLoss("warning: the backup's files are not restored: %s; %s", refused.Result.Message, refused.Result.Hint)
		file.files.archive.Whole, file.files.beside = nil, nil // so that they are not offered again
		return nil
	}
	return cli.Refused(err)
}

// takesNoFiles recognises a cluster that has no store, or nodes of 0.6.0, which do not know the request.
func takesNoFiles(r *boardpb.Result) bool {
	return r.Field == "no_store" || r.Code == boardpb.Code_CODE_BAD_REQUEST && strings.Contains(r.Message, "older than the caller")
}

// eachAttached reads the wanted files, all of which the backup must hold.
func (f savedFile) eachAttached(wanted filearchive.Sizes, visit filearchive.Visitor) error {
	inArchive := false
	for _, sum := range slices.Sorted(maps.Keys(wanted)) {
		path := f.files.beside[sum]
		if path == "" {
			inArchive = true
			continue
		}
		content, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := cmp.Or(visit(sum, wanted[sum], content), content.Close()); err != nil {
			return err
		}
	}
	if !inArchive {
		return nil
	}
	var failed error // from visit, and so no fault of the file
	visitWanted := func(sum string, size uint64, content io.Reader) error {
		if _, isWanted := wanted[sum]; isWanted && f.files.beside[sum] == "" {
			failed = visit(sum, size, content)
		}
		return failed
	}
	err := f.Read(func(r io.Reader) error {
		return f.parse(r, func(*boardpb.SnapshotRecord) error { return nil }, func(rest io.Reader) error {
			_, err := filearchive.Read(rest, visitWanted)
			return err
		})
	}, f.damaged)
	return cmp.Or(failed, err)
}

// finishFiles checks that the store has the files of the restored boards. One that nothing referred to for longer than the grace
// period is gone again, so it is sent once more.
func (a *app) finishFiles(ctx context.Context, c *client.Client, file savedFile, boards []string) error {
	lost, err := a.checkRestored(ctx, boards)
	if err != nil {
		return err
	}
	again := filearchive.Sizes{}
	for _, p := range lost {
		if file.files.holds(p.Attachment.GetSha256()) {
			again.Add([]*boardpb.Attachment{p.Attachment})
		}
	}
	if len(again) > 0 {
		if err := a.restoreFiles(ctx, c, file, again); err != nil {
			return err
		}
		if lost, err = a.checkRestored(ctx, boards); err != nil {
			return err
		}
	}
	return a.lostFiles("the restore is complete, but ", lost)
}

// onePass lets an upload read a stream, which it does from front to back unless a node fails.
type onePass struct {
	r      io.Reader
	offset int64
}

func (p *onePass) ReadAt(into []byte, offset int64) (int, error) {
	if offset != p.offset {
		return 0, errors.New("its transfer broke off; repeat the restore, which skips the files that have arrived")
	}
	n, err := io.ReadFull(p.r, into)
	p.offset += int64(n)
	return n, err
}
