package data

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// keysShown is how many keys of a long list a person gets to see.
const keysShown = 20

// eachPage calls visit for each page of the keys that match a pattern, and passes it the rev at which the first page was read. While
// visit runs, it reads the next page. At the end it mentions deeper keys that the pattern leaves out.
func (a *app) eachPage(ctx context.Context, pattern string, visit func(keys []*wirepb.ListItem, firstRev uint64) error) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	type page struct {
		*wirepb.ListAnswer
		rev uint64
		err error
	}
	read := func(after string) func() page {
		return concurrent.Start(func() page {
			answer, at, err := b.List(ctx, pattern, cli.ListPage, after, client.ReadOptions{})
			return page{answer, at.Rev, cli.Refused(err)}
		})
	}
	deeperKey := concurrent.Start(func() string { return firstDeeperKey(ctx, b, pattern) })
	var firstRev uint64
	for next := read(""); next != nil; {
		p := next()
		if p.err != nil {
			return p.err
		}
		next = nil
		if p.GetNext() != "" {
			next = read(p.Next)
		}
		firstRev = cmp.Or(firstRev, p.rev)
		if err := visit(p.GetItems(), firstRev); err != nil {
			return err
		}
	}
	a.console.ShowProgress("")
	if key := deeperKey(); key != "" {
		a.console.Warn("note: %s is one level and leaves out deeper keys, such as %s; %s matches them too", hint.Quote(pattern), key, hint.Quote(pattern+"*"))
	}
	return nil
}

// firstDeeperKey returns a nested key, such as a/b/c, that a pattern such as a/* leaves out, or "". Errors are ignored, because a board
// whose namespaces allow no such key refuses the read.
func firstDeeperKey(ctx context.Context, b *client.Board, pattern string) string {
	if !strings.HasSuffix("/"+pattern, "/*") {
		return ""
	}
	// A page may be empty although more pages follow.
	for after := ""; ; {
		page, _, _ := b.List(ctx, pattern+"/**", 1, after, client.ReadOptions{})
		if len(page.GetItems()) > 0 {
			return page.Items[0].Key
		}
		after = page.GetNext()
		if after == "" {
			return ""
		}
	}
}

// noteQueues suggests cancel or purge if the pattern matches items of a queue, because they suit items better than delete. It is only
// advice, so it says nothing if the pattern reaches no queue that can be read.
func (a *app) noteQueues(ctx context.Context, pattern string) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return
	}
	queue, _, _ := b.Queue(ctx, pattern, client.ReadOptions{})
	c := queue.GetCounts()
	if n := c.GetReady() + c.GetHeld() + c.GetDelayed() + c.GetBlocked() + c.GetParked(); n > 0 {
		a.console.Suggest("note: the pattern matches $items; to withdraw those, even while they run: {cancel $pattern}", cli.CountOf(n, "unfinished item"), pattern)
	}
	if n := c.GetDone(); n > 0 {
		a.console.Suggest("note: the pattern matches $items; to remove only those, with their results: {purge-done $pattern}", cli.CountOf(n, "done item"), pattern)
	}
}

// previewDelete shows what a pattern matches, and deletes nothing. Without dryRun, the user has left out
// --yes, so it also refuses the pattern as bad_key, which scripts rely on.
func (a *app) previewDelete(ctx context.Context, pattern string, dryRun bool) error {
	matched, first := 0, []string{}
	table := &render.Table{Columns: render.Cols("KEY", "VERSION", "TIME", "AUTHOR", "BYTES")}
	err := a.eachPage(ctx, pattern, func(keys []*wirepb.ListItem, _ uint64) error {
		for _, it := range keys {
			matched++
			if matched <= keysShown {
				first = append(first, it.Key)
				table.Row(it.Key, cli.Num(it.Version), render.Time(it.WallMs), it.Author, cli.Num(it.Bytes))
			}
			if err := a.printName(it.Key); err != nil {
				return err
			}
		}
		return nil
	})
	refusal := &boardpb.Result{Code: boardpb.Code_CODE_BAD_KEY, Field: "key",
		Message: "no key matches " + pattern, Hint: a.console.Hint("{list} shows what is there")}
	if exitcode.From(err) == exitcode.Unacceptable && !dryRun { // the board has refused the listing, so add its reason
		refusal.Message += ": " + refusalIn(err).GetMessage()
	} else if err != nil {
		return err
	}
	if matched > 0 {
		refusal.Message = fmt.Sprintf("the pattern %s matches %s, and nothing was deleted", pattern, cli.CountOf(matched, "key"))
		refusal.Hint = a.console.Hint("to delete what matches: {delete $pattern --yes}", pattern)
	}
	view := render.View{Table: table, Object: render.Obj("dry_run", true)}
	if !dryRun {
		view.Object = append(render.From(jsonform.Result(refusal)), render.Obj("next_step", "correct_input")...)
	}
	view.Object = append(view.Object, render.Obj("matched", matched, "first_keys", first)...)
	if matched > 0 || a.console.Out.Machine() {
		if err := a.console.Out.Print(view); err != nil {
			return err
		}
	}
	if matched > keysShown && !a.console.Out.Machine() {
		a.console.Suggest("and $count more; {delete $pattern --dry-run -o name} lists them all", matched-keysShown, pattern)
	}
	a.noteQueues(ctx, pattern)
	if dryRun {
		a.console.Warn("%s", refusal.Message)
		return nil
	}
	// The document printed above includes the refusal. Programs expect one document, so the returned error must not print a second.
	a.console.Out.Out = io.Discard
	return &exitcode.Refused{Result: refusal}
}

// printName prints a key if the output form is -o name. Keys are printed one by one, so that no list has to be kept.
func (a *app) printName(key string) error {
	if a.console.Out.Form != render.FormName {
		return nil
	}
	return a.console.Out.Print(render.View{Names: []string{key}})
}
