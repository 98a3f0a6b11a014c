//go:build medium || long

package attachments_test

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

const walkGrace = time.Minute

// walk takes random steps on a line of clusters that share one store, and remembers which files their boards have.
type walk struct {
	*fixture
	random   *rand.Rand
	client   *client.Client
	boards   map[string]map[string][]byte // the content of the one file of each key
	backups  []walkBackup
	uploaded []walkUpload // not attached yet
	keys     int
}

type walkBackup struct {
	board  string
	export []byte
	files  map[string][]byte
	taken  time.Time
}

type walkUpload struct {
	file *boardpb.Attachment
	data []byte
	at   time.Time
}

func walkSeeds() []uint64 {
	first := must(strconv.ParseUint(cmp.Or(os.Getenv("WALK_SEED"), "1"), 10, 64))
	return []uint64{first, first + 1}
}

func TestEveryFileOfEveryBoardStaysReadableOnARandomWalk(t *testing.T) {
	t.Parallel()
	for _, seed := range walkSeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := &walk{random: rand.New(rand.NewPCG(seed, 0))}
				w.found(t, t.TempDir())
				for range 120 {
					w.step()
					w.readAll()
				}
				w.wantEmptyStoreWithoutBoards()
			})
		})
	}
}

func (w *walk) found(t *testing.T, store string) {
	t.Helper()
	w.fixture, w.boards, w.uploaded = start(t, store), map[string]map[string][]byte{"default": {}}, nil
	w.client = w.dial()
	w.setGrace(walkGrace)
	w.upload()
	w.attachTo("default")
}

func pick[T any](w *walk, from []T) T { return from[w.random.IntN(len(from))] }

func (w *walk) step() {
	// Beyond the grace period, neither a backup nor a ticket is promised its files.
	w.backups = slices.DeleteFunc(w.backups, func(b walkBackup) bool { return time.Since(b.taken) > walkGrace-5*time.Second })
	w.uploaded = slices.DeleteFunc(w.uploaded, func(u walkUpload) bool { return time.Since(u.at) > walkGrace-5*time.Second })
	board := pick(w, slices.Sorted(maps.Keys(w.boards)))
	kind := pick(w, []string{"upload", "attach", "attach", "attach", "purge", "purge", "fork", "sweep", "sweep", "back up", "back up", "restore", "restart", "recover", "move"})
	w.t.Log(kind, board)
	switch kind {
	case "upload":
		w.upload()
	case "attach":
		w.upload()
		w.attachTo(board)
	case "purge":
		w.purge(board)
	case "fork":
		if name := pick(w, []string{"a", "b"}); name != board {
			w.drop(name)
			w.apply(&boardpb.Command{Op: &boardpb.Command_BoardFork{BoardFork: &boardpb.BoardFork{From: board, Name: name}}})
			w.boards[name] = maps.Clone(w.boards[board])
		}
	case "sweep":
		time.Sleep(time.Duration(w.random.Int64N(int64(walkGrace))))
	case "back up":
		w.backUp(board)
	case "restore":
		w.restoreAny()
	case "restart":
		w.restart(0)
	case "recover":
		w.recoverAlone()
		w.client = w.dial()
	case "move":
		w.backUp(board)
		w.Kill(0)
		w.found(w.t, w.stores[0])
		w.restoreAny()
	}
}

// upload draws from few contents, so that some come back while they are stored, unused or deleted.
func (w *walk) upload() {
	data := content(byte(w.random.IntN(30)), 100)
	w.uploaded = append(w.uploaded, walkUpload{w.piece(0, len(data), "", data).Attachment, data, time.Now()})
}

func (w *walk) attachTo(board string) {
	w.keys++
	u, key := pick(w, w.uploaded), fmt.Sprint("claims/", w.keys)
	item := &boardpb.Item{Key: key, Value: []byte("1"), Attachments: []*boardpb.Attachment{u.file}}
	w.apply(&boardpb.Command{Board: board, Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}}}})
	w.boards[board][key] = u.data
}

func (w *walk) purge(board string) {
	for _, key := range slices.Sorted(maps.Keys(w.boards[board])) {
		if w.random.IntN(2) == 0 {
			must(w.client.Board(board).Cancel(w.t.Context(), client.Selection{Pattern: key}, client.CancelOptions{}))
			delete(w.boards[board], key)
		}
	}
	must(w.client.Board(board).Purge(w.t.Context(), "claims/*", client.PurgeOptions{Cancelled: true}))
}

func (w *walk) drop(board string) {
	if w.boards[board] != nil {
		w.deleteBoard(board)
		w.client = w.dial() // a client keeps to the board that it first saw under a name
	}
}

func (w *walk) backUp(board string) {
	w.backups = append(w.backups, walkBackup{board, w.export(board), maps.Clone(w.boards[board]), time.Now()})
}

func (w *walk) restoreAny() {
	if len(w.backups) > 0 {
		backup := pick(w, w.backups)
		w.drop(backup.board)
		w.restore(backup.board, backup.export)
		w.boards[backup.board] = maps.Clone(backup.files)
	}
}

func (w *walk) readAll() {
	node := wirepb.NewAttachmentsClient(w.conn(0))
	for board, files := range w.boards {
		for key, want := range files {
			var got []byte
			var failure *boardpb.Result
			for _, m := range receive(must(node.Download(w.ctx, &wirepb.DownloadRequest{Board: board, Ref: key, Name: "a.bin"})).Recv) {
				got, failure = append(got, m.Data...), m.Failure
			}
			if failure != nil || !bytes.Equal(got, want) {
				w.t.Fatalf("the file of %s on board %s cannot be read: %v", key, board, failure)
			}
		}
	}
}

// wantEmptyStoreWithoutBoards keeps a cluster that never deletes from passing.
func (w *walk) wantEmptyStoreWithoutBoards() {
	if problems := w.check(&wirepb.CheckAttachmentsRequest{Verify: true}); problems != "" {
		w.t.Fatal(problems)
	}
	for board := range w.boards {
		w.deleteBoard(board)
	}
	time.Sleep(3 * walkGrace)
	if left := w.objects("parts"); len(left) > 0 {
		w.t.Errorf("the store still has %v", left)
	}
}
