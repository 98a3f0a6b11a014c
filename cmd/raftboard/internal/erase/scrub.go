package erase

import (
	"context"
	"strconv"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/partway"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
)

func (a *app) scrub(ctx context.Context) error {
	cluster, err := a.remote.Cluster(ctx)
	if err != nil {
		return err
	}
	point, err := cluster.Scrub(ctx, client.ScrubOptions{Backups: a.backups})
	if err != nil {
		return cli.Refused(err)
	}
	return a.reportScrub(ctx, "asked for a scrub", point)
}

func (a *app) reportScrub(ctx context.Context, text string, point uint64) error {
	scrubbed, err := a.await(ctx, point)
	switch {
	case err != nil:
		return cli.Refused(err)
	case scrubbed == nil:
		return a.report(text, jsonform.Obj("scrub_point", point), nil)
	}
	return a.report(text, jsonform.Scrub(*scrubbed), scrubbed)
}

// await waits for the nodes if the command is to. Otherwise it says how to do that later, and returns nil.
func (a *app) await(ctx context.Context, point uint64) (*client.Scrub, error) {
	partway.Settle(ctx)
	if a.wait == 0 {
		a.console.Suggest("the nodes now scrub their disks; to wait for that: {scrub-await $point}", strconv.FormatUint(point, 10))
		return nil, nil
	}
	cluster, err := a.remote.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	a.console.ShowProgress("waiting for the nodes to scrub their disks")
	defer a.console.ShowProgress("")
	scrubbed, err := cluster.AwaitScrub(ctx, point, a.wait)
	return &scrubbed, err
}

// report prints what was done. scrubbed is nil unless the command has waited for the nodes.
func (a *app) report(text string, whole jsonform.Object, scrubbed *client.Scrub) error {
	if scrubbed != nil {
		text += "; every node has scrubbed its disk"
		if a.backups {
			text += ", and replaced its scheduled backups"
		}
		for _, older := range scrubbed.Backups {
			a.console.WarnOfLoss("warning: node %s has %s in %s that may hold the text; %s", older.Node, cli.CountOf(older.Files, "older backup"), older.Directory,
				a.console.Hint("an operator of the whole cluster can replace them: {scrub-wait --backups}"))
		}
	}
	return a.console.Out.Print(render.View{Text: text, Object: render.From(whole)})
}
