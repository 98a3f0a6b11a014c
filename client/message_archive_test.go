package client_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestArchivedMessagesResolveToTheirDigest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx, b := background(t), dial(t, cluster, "op", cluster.Addrs()...).Board("default")
		for range 35 {
			res, err := b.Say(ctx, saying("!evidence #x slow", 0))
			ok(t, "post", res, err)
		}
		plan, _, err := b.PlanDigest(ctx, &wirepb.PlanQuery{}, client.ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		digest, err := b.PostDigest(ctx, &boardpb.PostDigest{From: plan.From, Through: plan.Through, SourceHash: plan.SourceHash, Text: "slow"})
		ok(t, "digest", digest, err)
		page, _, err := b.PlanArchive(ctx, nil, client.ReadOptions{})
		if err != nil || len(page.Rows) != 5 || page.Rows[0].Sidecar == nil {
			t.Fatal(page, err)
		}
		res, err := b.ArchiveMessages(ctx, page.Step)
		ok(t, "archive", res, err)
		got, _, err := b.ResolveCitation(ctx, &wirepb.CitationQuery{Sequence: 3, Raw: true}, client.ReadOptions{})
		if err != nil || !got.Archived || got.By != digest.Version {
			t.Error(got, err)
		}
		if _, err := b.Say(ctx, saying("too late", 3)); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a reply to a removed message: %v", err)
		}
	})
}
