package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

const (
	entryBytes = 300
	topHits    = 10
	writeEvery = 10 * time.Millisecond

	commonWords = "function returns value type file"
	// Raftboard ignores words such as "the" and "how". They are in capitals here, so that the query for SQLite can leave them out too.
	questions = `WHEN DOES THE garbage collector scan A stack?
HOW IS A certificate chain verified?
WHY CAN A goroutine deadlock ON A channel?
WHICH registers DOES THE signal handler save?
WHAT happens IF THE connection times out?
WHERE ARE module versions cached?
HOW DOES THE linker resolve relocations?
IS IT safe TO copy A mutex?`
)

// searcher is a full-text index that the search workloads measure: a board, or a table of SQLite.
type searcher interface {
	// add stores n entries of the text, numbered from first. It may run while find does.
	add(ctx context.Context, text corpus, first, n int) error
	// find asks for the best hits with their snippets, and returns how many it got.
	find(ctx context.Context, question string) (int, error)
}

// corpus is the text that entries are cut from.
type corpus string

// entry cuts the text of entry n, which begins with a whole word.
func (c corpus) entry(n int) string {
	const stride = 7919 // a prime, which spreads the entries over the text
	start := n * stride % (len(c) - 4*entryBytes)
	_, fromWord, _ := strings.Cut(string(c[start:]), " ")
	return strings.ToValidUTF8(fromWord[:entryBytes], "")
}

// goComments reads the distinct long comment lines of Go's own source, which is real text that every user of peerbench has.
func goComments(ctx context.Context) (corpus, error) {
	root, err := goTool(ctx, "env", "GOROOT")
	if err != nil {
		return "", err
	}
	var text strings.Builder
	seen := map[string]bool{}
	err = filepath.WalkDir(root+"/src/", func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(path) != ".go" {
			return err
		}
		source, err := os.ReadFile(path)
		for line := range strings.Lines(string(source)) {
			line, isComment := strings.CutPrefix(strings.TrimSpace(line), "// ")
			hasUsefulLength := len(line) >= 50 && len(line) < entryBytes
			if isComment && hasUsefulLength && !seen[line] {
				seen[line] = true
				text.WriteString(line + " ")
			}
		}
		return err
	})
	return corpus(text.String()), err
}

// search fills an index, and then asks one question at a time while a writer adds entries. It returns the mean
// time of a search for each workload.
func (r *runner) search(ctx context.Context, p searcher) (times map[string]time.Duration, err error) {
	if r.text == "" {
		if r.text, err = goComments(ctx); err != nil {
			return nil, err
		}
	}
	if err := p.add(ctx, r.text, 0, r.o.entries); err != nil {
		return nil, err
	}
	if err := await(ctx, "the nodes did not become idle", r.idle); err != nil {
		return nil, err
	}
	var writer errgroup.Group
	asked := make(chan struct{})
	writer.Go(func() (err error) {
		for n, due := r.o.entries, time.Now(); err == nil && !concurrent.Closed(asked); n, due = n+1, due.Add(writeEvery) {
			time.Sleep(time.Until(due)) // unlike a ticker, this catches up after a slow write
			err = p.add(ctx, r.text, n, 1)
		}
		return err
	})
	// ask returns the mean time of a question. It stops only at the end of the list, so that every system gets the same mix of questions.
	// It leaves a failure in err, and later calls then ask nothing.
	ask := func(atLeast time.Duration, list ...string) time.Duration {
		began, n := time.Now(), 0
		for ; err == nil; n++ {
			if endedPass := n > 0 && n%len(list) == 0; endedPass && time.Since(began) >= atLeast {
				break
			}
			var hits int
			if hits, err = p.find(ctx, list[n%len(list)]); err == nil && hits != topHits {
				err = fmt.Errorf("%q has %d hits instead of %d: raise --entries", list[n%len(list)], hits, topHits)
			}
		}
		return time.Since(began) / time.Duration(max(n, 1))
	}
	natural := strings.Split(questions, "\n")
	first := ask(0, natural[0])
	ask(r.o.warmup, append(natural, commonWords)...)
	times = map[string]time.Duration{searchFirst: first, search: ask(r.o.duration, natural...), searchCommon: ask(r.o.duration, commonWords)}
	close(asked)
	return times, errors.Join(err, writer.Wait())
}

func (p boardPlace) add(ctx context.Context, text corpus, first, n int) error {
	const perTxn, txnsAtOnce, keys = 64, 8, 1000
	return concurrent.Each((n+perTxn-1)/perTxn, txnsAtOnce, func(txn int) error {
		var ops []*boardpb.TxnOp
		for i := first + txn*perTxn; i < first+min((txn+1)*perTxn, n); i++ {
			value, _ := json.Marshal(text.entry(i)) // every string has an encoding
			ops = append(ops, &boardpb.TxnOp{Op: &boardpb.TxnOp_Append{Append: &boardpb.Append{Key: fmt.Sprint("facts/t", i%keys), Value: value}}})
		}
		_, err := p.cluster.Client.Board(p.Name()).Txn(ctx, nil, ops)
		return err
	})
}

func (p boardPlace) find(ctx context.Context, question string) (int, error) {
	found, _, err := p.cluster.Client.Board(p.Name()).Find(ctx, &wirepb.FindQuery{Text: strings.ToLower(question), Limit: topHits}, client.ReadOptions{})
	return len(found.GetHits()), err
}
