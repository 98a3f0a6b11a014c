//go:build wine

package mixed

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	itemCount = 200
	argument  = `R&D "100%" née`
)

func TestLinuxAndWindowsWorkersFinishOneQueueOnAClusterWithAnArmNode(t *testing.T) {
	c := startCluster(t)
	dir := filepath.Join(t.TempDir(), "Zoë's files")
	must(t, os.CopyFS(dir, os.DirFS("testdata")))
	operator, linux, windows := c.linuxMachine(dir), c.linuxMachine(dir), c.windowsMachine(dir)
	c.logIn(operator, "ann", "operator,supervisor,orchestrator")
	c.logIn(linux, "linux", "worker")
	c.logIn(windows, "windows", "worker")

	items := writeItems(t, dir)
	// A budget makes the state machine compute with floating point, where processors can differ.
	operator.run("queue", "limit", "claims/*", "--budget", "usd=100", "--per-job", "usd=0.017")
	operator.run("post", "--from", "items.jsonl", "--key", "claims/{id}", "--attach-from", "files")

	model := newProvider()
	server := httptest.NewServer(model)
	defer server.Close()
	defer model.allow(math.MaxInt)
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	for m, python := range map[*machine]string{linux: "python3", windows: "python"} {
		m.env = append(m.env, "PROVIDER="+server.URL)
		workers.Go(func() {
			if _, err := m.output(ctx, "work", "claims/*", "-j", "2", "--strict", "--until-empty", "--", python, "job.py", argument); err != nil {
				t.Error(err)
				cancel()
			}
		})
	}
	workUntil := func(calls int) {
		model.allow(calls)
		must(t, c.Await(ctx, patience, fmt.Sprintf("the workers did not begin %d items", calls), model.reachedLimit))
	}

	// First the arm64 node is needed for a majority. Then it leads, dies, and replays its log.
	for round, leader := range []int{0, armNode} {
		c.makeLeader(leader)
		workUntil(80*round + 40)
		killed, err := c.KillLeader(ctx)
		must(t, err)
		workUntil(80*round + 80)
		must(t, c.Restart(killed))
		must(t, c.AwaitBack(ctx, killed))
	}
	model.allow(math.MaxInt)
	workers.Wait()

	for _, it := range items {
		if calls := model.callsFor(it.Text); calls != 1 {
			t.Errorf("the step of item %d ran %d times", it.ID, calls)
		}
	}
	checkResults(t, linux, "on-linux", items)
	checkResults(t, windows, "on-windows", items)
	c.compareDigests()

	windows.run("get", "claims/11@1", "--download", "inputs")
	if got, err := os.ReadFile(filepath.Join(dir, "inputs/claims/11/run-10_30.log")); string(got) != "run-10:30.log" {
		t.Errorf("a file whose name Windows forbids was saved as %q: %v", got, err)
	}
}

type item struct {
	ID        int      `json:"id"`
	Text      string   `json:"text"`
	FailsOnce bool     `json:"fails_once"`
	Files     []string `json:"files"`

	data       []byte
	needsLinux bool
}

func writeItems(t *testing.T, dir string) map[string]item {
	notOnWindows := map[int][]string{11: {"run-10:30.log"}, 12: {"aux.c"}, 13: {"Makefile", "makefile"}}
	random := rand.NewChaCha8([32]byte{})
	items := map[string]item{}
	var lines bytes.Buffer
	for id := range itemCount {
		it := item{ID: id, Text: fmt.Sprintf("café it’s 田中 🙂 %d", id), FailsOnce: id%10 == 0, data: make([]byte, id*1000)}
		_, _ = random.Read(it.data)
		files := map[string][]byte{"café.txt": []byte(it.Text), "データ.bin": it.data}
		for _, name := range notOnWindows[id] {
			files[name] = []byte(name)
			it.needsLinux = true
		}
		folder := filepath.Join(dir, "in", fmt.Sprint(id))
		must(t, os.MkdirAll(folder, 0o700))
		for name, content := range files {
			path := filepath.Join(folder, name)
			must(t, os.WriteFile(path, content, 0o600))
			it.Files = append(it.Files, path)
		}
		must(t, json.NewEncoder(&lines).Encode(it))
		items[fmt.Sprintf("claims/%d", id)] = it
	}
	must(t, os.WriteFile(filepath.Join(dir, "items.jsonl"), lines.Bytes(), 0o600))
	return items
}

// checkResults compares what a machine reads and downloads with what the items alone determine.
func checkResults(t *testing.T, reader *machine, folder string, items map[string]item) {
	doneBy := map[string]int{}
	for line := range strings.Lines(reader.run("results", "claims/*", "--download", folder, "-o", "jsonl")) {
		var got struct{ Key, Result, Worker string }
		must(t, json.Unmarshal([]byte(line), &got))
		it := items[got.Key]
		doneBy[got.Worker]++
		want := fmt.Sprintf("%s %s\n%s\n%d %x", argument, strings.ToUpper(it.Text), it.Text, len(it.Files), sha256.Sum256(it.data))
		if got.Result != want {
			t.Errorf("%s has the result %q from %s, and not %q", got.Key, got.Result, got.Worker, want)
		}
		if it.needsLinux && got.Worker != "linux" {
			t.Errorf("%s finished %s, whose files it cannot hold", got.Worker, got.Key)
		}
		file, err := os.ReadFile(filepath.Join(reader.dir, folder, got.Key, "résumé", "結果.bin"))
		must(t, err)
		slices.Reverse(file)
		if !bytes.Equal(file, it.data) {
			t.Errorf("%s has a wrong file from %s", got.Key, got.Worker)
		}
	}
	t.Logf("the workers finished %v", doneBy)
	allDone := doneBy["linux"]+doneBy["windows"] == itemCount
	shared := min(doneBy["linux"], doneBy["windows"]) >= itemCount/4
	if !allDone || !shared {
		t.Errorf("the workers must finish %d items, and each at least a quarter", itemCount)
	}
}
