//go:build medium || long

package main

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// times calls do for the numbers below n, several at once so that the node commits them together.
func times(t *testing.T, n int, do func(i int) error) {
	t.Helper()
	if err := concurrent.Each(n, 32, do); err != nil {
		t.Fatal(err)
	}
}

func send(t *testing.T, b *client.Board, command *boardpb.Command) error {
	_, err := b.Do(t.Context(), command)
	return err
}

func TestAPipeGetsEveryRowAndATerminalTheFirst(t *testing.T) {
	t.Parallel()
	const rows = 1100 // more than any page
	n := newCommandNode(t)
	n.run(0, "", "append facts/root 1")
	times(t, rows, func(i int) error {
		name := fmt.Sprint("row", i)
		root, err := n.board.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_Post{Post: jsonform.Answering(&boardpb.Post{Content: name + " @bob"}, 0)}})
		if err != nil {
			return err
		}
		var number uint64
		if _, err := fmt.Sscanf(root.Key, "msg:%d", &number); err != nil {
			return err
		}
		for _, command := range []*boardpb.Command{
			{Op: &boardpb.Command_Post{Post: jsonform.Answering(&boardpb.Post{Content: "yes"}, number)}},
			{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/log", Value: fmt.Appendf(nil, "%q", name)}}},
			{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/" + name, Value: []byte(`"apple"`), Cites: []string{"facts/root@1"}}}}}},
		} {
			if err := send(t, n.board, command); err != nil {
				return err
			}
		}
		return nil
	})
	for part := range 22 {
		line := "lock --literal --ttl 1h"
		for i := range rows / 22 {
			line += fmt.Sprint(" row", part*rows/22+i)
		}
		loop, _ := n.run(0, "", "loop open --ttl 1h -o name")
		n.run(0, "", line+" --loop "+loop)
	}
	for line, onTerminal := range map[string]int{
		"list claims/":                       200,
		"list claims/ claims/* --sort rev":   200,
		"history facts/log":                  50,
		"diff claims/":                       200,
		"claims claims/ --free":              1000,
		"locks":                              1000,
		"trace facts/root":                   200,
		"inbox --of bob":                     200,
		"transcript threads":                 5,
		"transcript show":                    15,
		"results claims/* --all":             rows,
		"search apple --in claims/ -o jsonl": 10,
	} {
		forms := []string{"", " -o json", " -o jsonl", " -o yaml"}
		if strings.Contains(line, " -o ") {
			forms = forms[:1]
		}
		for _, form := range forms {
			if out, said := n.run(0, "", line+form); countDistinct(`row\d+`, out) != rows {
				t.Errorf("%s%s gave a pipe %d rows: %s", line, form, countDistinct(`row\d+`, out), said)
			}
		}
		terminal := n
		terminal.isTerminal = true
		out, said := terminal.run(0, "", line)
		// The window of a conversation also counts the replies, which came in no fixed order.
		if got := countDistinct(`row\d+`, out); got != onTerminal && (line != "transcript show" || got > 30) {
			t.Errorf("%s gave a terminal %d rows, want %d: %s", line, got, onTerminal, said)
		}
	}
	for _, line := range []string{"list claims/ --limit 1050", "history facts/log --limit 1050", "trace facts/root --limit 1050",
		"transcript threads --limit 1050", "transcript show --window 1050", "search apple --limit 1050", "list claims/ claims/* --sort bytes --limit 1050"} {
		if out, _ := n.run(0, "", line+" -o name"); strings.Count(out, "\n") != 1050 {
			t.Errorf("%s printed %d rows", line, strings.Count(out, "\n"))
		}
	}
	if threads, _, err := n.board.Threads(t.Context(), "", nil, client.ReadOptions{}); len(threads) != rows {
		t.Errorf("Go got %d threads, %v", len(threads), err)
	}

	whole, _ := n.run(0, "", "list claims/ --sort rev -o name")
	first, said := n.run(0, "", "list claims/ --sort rev -o name --limit 7")
	rest, _ := n.run(0, "", "list claims/ --sort rev -o name "+regexp.MustCompile(`--after [^,]+`).FindString(said))
	if first+rest != whole {
		t.Errorf("two pages by rev differ from the whole list: %s", said)
	}
}

func TestAPipeGetsEveryConflict(t *testing.T) {
	t.Parallel()
	_, run := commandsOnNewNode(t)
	loop, _ := run(0, "", "loop open --ttl 1h -o name")
	const conflicts = 201
	for i := range conflicts {
		phase := fmt.Sprintf(" p%d --loop %s", i, loop)
		run(0, "", "phase define"+phase)
		run(0, "", "phase write"+phase+` {"k":1} --read 0`)
		run(0, "", "phase resolve"+phase+` {"k":2} --read 0 --seen 1 --strategy escalate`)
	}
	if out, said := run(0, "", "phase conflicts -o name"); countDistinct(`\S+`, out) != conflicts {
		t.Errorf("printed %d conflicts: %s", countDistinct(`\S+`, out), said)
	}
}

// The board cannot page through these, so a part must not pass for the whole.
func TestAListingThatTheBoardCutsShortExitsWithFour(t *testing.T) {
	t.Parallel()
	n := newCommandNode(t)
	times(t, 101, func(i int) error {
		reason := fmt.Sprintf("%c%cx", 'g'+i%20, 'g'+i/20) // numbers would not tell groups apart
		loop, _ := n.run(0, "", "loop open --ttl 1h -o name")
		item := fmt.Sprintf("claims/%d --loop %s", i, loop)
		n.run(0, "", "post "+item+" 1")
		n.run(0, "", "claim --ttl 1h "+item)
		n.run(0, "", "fail --park --reason "+reason+" "+item)
		return nil
	})
	if out, _ := n.run(exitcode.State, "", "failures -o name"); strings.Count(out, "\n") != 100 {
		t.Errorf("printed %d groups", strings.Count(out, "\n"))
	}
	n.run(0, "", "failures --limit 100")

	times(t, 1000, func(i int) error {
		n.run(0, "", fmt.Sprint("loop open --ttl 1h --as name", i))
		return nil
	})
	if out, _ := n.run(exitcode.State, "", "who -o name"); strings.Count(out, "\n") != 1000 {
		t.Errorf("printed %d names", strings.Count(out, "\n"))
	}
	n.run(0, "", "who --limit 1000")
}

func TestATraceThatTheBoardCutsShortExitsWithFour(t *testing.T) {
	t.Parallel()
	const lookedThrough = 10_000
	n := newCommandNode(t)
	n.run(0, "", "append facts/root 1")
	times(t, lookedThrough/100+1, func(i int) error {
		var items []*boardpb.Item
		for j := range 100 {
			items = append(items, &boardpb.Item{Key: fmt.Sprintf("claims/%d-%d", i, j), Value: []byte("1"), Cites: []string{"facts/root@1"}})
		}
		return send(t, n.board, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: items}}})
	})
	if out, _ := n.run(exitcode.State, "", "trace facts/root -o name"); strings.Count(out, "\n") != lookedThrough {
		t.Errorf("printed %d rows", strings.Count(out, "\n"))
	}
	n.run(exitcode.State, "", "trace facts/root --after 9990 --limit 50")
	n.run(0, "", "trace facts/root --limit 50")
}

func TestAnInboxThatTheBoardCutsShortExitsWithFour(t *testing.T) {
	t.Parallel()
	n := newCommandNode(t)
	loop, _ := n.run(0, "", "loop open --ttl 1h -o name")
	n.run(0, "", "post claims/a 1")
	n.run(0, "", "claim --ttl 1h claims/a --loop "+loop)
	times(t, 201, func(i int) error {
		n.run(0, "", fmt.Sprint("send claims/a --as ann row", i))
		return nil
	})
	n.run(0, "", "inbox --peek --limit 50 --loop "+loop)
	n.run(exitcode.State, "", "inbox --peek --limit 500 --loop "+loop)
	first, _ := n.run(exitcode.State, "", "inbox --loop "+loop)
	rest, _ := n.run(0, "", "inbox --loop "+loop)
	if got := countDistinct(`row\d+`, first+rest); got != 201 {
		t.Errorf("two reads gave %d messages", got)
	}
}

func TestGoNoticesThatMoreResultsAreToCome(t *testing.T) {
	t.Parallel()
	n := newCommandNode(t)
	n.run(0, "", "queue open claims/open/*")
	n.run(0, "", "trigger add grade --event done --on claims/ask/* --post claims/grade/")
	n.run(0, "", "post claims/ask/1 1")
	for _, pattern := range []string{"claims/open/*", "claims/grade/*"} {
		var last error
		for _, last = range n.board.Results(t.Context(), pattern, client.ReadOptions{}) {
		}
		if !errors.Is(last, client.ErrPartial) {
			t.Errorf("the listing of %s ended with %v", pattern, last)
		}
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

func TestResultsNoticeAnItemThatIsRetriedDuringTheListing(t *testing.T) {
	t.Parallel()
	n := newCommandNode(t)
	n.run(0, strings.Repeat("x\n", 1001), "post --from - --key claims/{@row}")
	finishAll := func() {
		err := n.board.Work(t.Context(), client.WorkOptions{Pattern: "claims/*", Concurrency: 32, UntilEmpty: true},
			func(context.Context, *client.Lease) (client.Done, error) {
				return client.Done{Result: []byte("1")}, nil
			})
		if err != nil {
			t.Fatal(err)
		}
	}
	retryOnSecondPage := func() { n.run(0, "", "retry claims/999 --status done") }
	for _, line := range []string{"results claims/*", "results claims/* --wait 1m"} {
		finishAll()
		listing, once := n, sync.OnceFunc(retryOnSecondPage)
		listing.stdout = writerFunc(func([]byte) { once() })
		listing.run(exitcode.State, "", line)
	}
	finishAll()
	var last error
	once := sync.OnceFunc(retryOnSecondPage)
	for _, last = range n.board.Results(t.Context(), "claims/*", client.ReadOptions{}) {
		once()
	}
	if !errors.Is(last, client.ErrPartial) {
		t.Errorf("Go's listing ended with %v", last)
	}
}

func TestCSVKeepsAFormulaAsTextInEveryColumn(t *testing.T) {
	t.Parallel()
	_, run := commandsOnNewNode(t)
	loop, _ := run(0, "", "loop open --ttl 1h -o name")
	for key, end := range map[string]string{"object": `complete --result {"=name":"=1+1"}`, "text": `complete --result "@SUM(A1)"`, "parked": "fail --park --reason +cmd"} {
		item := " claims/" + key + " --loop " + loop
		run(0, "", "post"+item+` {"-field":"=A1"}`)
		run(0, "", "claim --ttl 1h"+item)
		run(0, "", end+item)
	}
	for flags, want := range map[string][]string{
		"--all --input-columns --order posted": {"'=name", "'=1+1", "'@SUM(A1)", "'-field", "'=A1"},
		"--follow --count 2":                   {"'@SUM(A1)"},
	} {
		out, _ := run(0, "", "results claims/* -o csv "+flags)
		table, err := csv.NewReader(strings.NewReader(out)).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		cells := map[string]bool{}
		for _, row := range table {
			for _, cell := range row {
				cells[cell] = true
				if strings.IndexAny(cell, "=+-@") == 0 {
					t.Errorf("%s: a spreadsheet would run %q", flags, cell)
				}
			}
		}
		for _, cell := range want {
			if !cells[cell] {
				t.Errorf("%s: no cell is %q in\n%s", flags, cell, out)
			}
		}
	}
}
