package backlog

import (
	"context"
	"slices"
	"strings"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// parseQueue reads the value of --to.
func (a *app) parseQueue(text string) (string, error) {
	queue, _ := keynames.ParseQueue(text)
	if why := state.CheckKey(sampleKeyIn(queue)); why != "" {
		return "", exitcode.Usagef(a.console.Hint("a queue is what its keys have before the last slash: {post-to emails}"),
			"--to %q is not the name of a queue: %s", text, why)
	}
	return queue, nil
}

// sampleKeyIn returns a key like those that are generated for a queue. It stands in for the real key, which is not known yet.
func sampleKeyIn(queue string) string { return keynames.ItemName{}.Keys(queue)(0) }

// queueOf guesses the queue that somebody means by a key or a pattern.
func queueOf(key string) string {
	if slash := strings.LastIndexByte(key, '/'); slash > 0 {
		return key[:slash]
	}
	return key
}

// postTo posts one item under a generated name.
func (a *app) postTo(ctx context.Context, queue string, item *boardpb.Item, files []transfer.File, mode postMode) error {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return err
	}
	upload := transfer.Write{Key: sampleKeyIn(queue), Files: files}
	if item.Attachments, err = upload.Upload(ctx, a.remote, a.console); err != nil {
		return cli.Refused(err)
	}
	return a.postAndPrint(ctx, queue+"/*", item, mode, func() ([]string, *boardpb.Result, error) {
		return b.PostTo(ctx, queue, []*boardpb.Item{item}, client.PostToOptions{RepostRemoved: mode.result != nil, Child: mode.child})
	})
}

// postAndPrint makes a post whose key is known only from its answer. pattern covers that key.
func (a *app) postAndPrint(ctx context.Context, pattern string, item *boardpb.Item, mode postMode, post func() ([]string, *boardpb.Result, error)) error {
	// The queue's rules are read in the background, for the note that says whether the queue is paused.
	awaitRules := concurrent.Start(func() *wirepb.RulesAnswer { return a.rulesForNote(ctx, pattern) })
	defer awaitRules()
	items := []*boardpb.Item{item}
	_, r, err := post()
	if err != nil {
		return cli.Refused(err)
	}
	if mode.result != nil {
		return a.printResultOf(ctx, r.Key, r.Rev, *mode.result)
	}
	item.Key = r.Key
	if r.GetTally().GetExisting() > 0 {
		o := append(jsonform.Result(r), jsonform.Obj("existing", 1)...)
		return a.console.Out.Print(render.View{Text: "posted " + r.Key + "  in an earlier attempt of this job", Names: []string{r.Key}, Object: render.From(o)})
	}
	defer func() { a.notePaused(awaitRules(), slices.All(items)) }()
	defer a.noteUnmatched(ctx, item.Key, slices.All(items))
	return a.console.PrintWrite("posted", &boardpb.Command{}, r)
}
