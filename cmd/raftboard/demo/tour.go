package demo

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/localcluster"
	"raftboard/internal/concurrent"
)

// The tour is slow enough to follow in the dashboard.
const (
	tourPace  = 2 * time.Second  // for one item
	tourPause = 12 * time.Second // before each step
)

// tour keeps the workers busy, and breaks and mends things in turn until ctx ends. It does not check that each item is done once,
// because the viewer may retry items in the dashboard.
func (d *demo) tour(ctx context.Context) error {
	if err := d.parkOne(ctx); err != nil {
		return err
	}
	if err := d.startWorkers(ctx); err != nil {
		return err
	}
	d.o.Say("demo", "open the dashboard at http://"+d.cluster.Nodes[0].HTTP+"/ui/ and watch; Ctrl-C ends the demo")
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return d.postInBursts(ctx) })
	group.Go(func() error { return d.breakAndMend(ctx) })
	return group.Wait()
}

// parkOne posts an item and parks it, so that the viewer has something to retry in the dashboard.
func (d *demo) parkOne(ctx context.Context) error {
	if err := d.poster.one(ctx); err != nil {
		return err
	}
	lease, result, err := d.poster.loop.Claim(ctx, itemKey(1), client.ClaimOptions{})
	if err != nil {
		return err
	}
	if lease == nil {
		return fmt.Errorf("claiming %s: %v", itemKey(1), result)
	}
	_, err = lease.Park(ctx, "the demo parked this item for you to retry")
	return err
}

func (d *demo) postInBursts(ctx context.Context) error {
	for concurrent.Sleep(ctx, 5*pollEvery) == nil {
		done, err := d.countDone(ctx)
		if err != nil || d.poster.posted()-done > 3*d.o.Workers {
			continue // either enough items are waiting, or the count has failed because a node was just killed
		}
		if done > maxFiles {
			return fmt.Errorf("the demo stops after %d items, before its board is full; start it again", maxFiles)
		}
		if err := d.poster.upTo(ctx, done+15*d.o.Workers); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (d *demo) breakAndMend(ctx context.Context) error {
	var victim *localcluster.Node
	steps := []struct {
		announcement string
		run          func() error
	}{
		{"the leader is killed, and the work goes on", func() (err error) {
			victim, err = d.killLeaderButNotDashboard(ctx)
			return err
		}},
		{"the killed node returns and catches up", func() error { return d.cluster.Restart(victim) }},
		{"a worker is killed and replaced; its item stalls, and another worker takes it", func() error {
			// Killed workers stay in the list, so the last d.o.Workers entries are the live ones. This is the oldest of those.
			w := d.workers[len(d.workers)-d.o.Workers]
			w.Kill()
			d.o.Say(w.Name, "killed")
			_, err := d.startWorker(ctx)
			return err
		}},
	}
	for {
		for _, step := range steps {
			d.o.Say("next", fmt.Sprintf("in %v %s", tourPause, step.announcement))
			if err := concurrent.Sleep(ctx, tourPause); err != nil {
				return err
			}
			if err := step.run(); err != nil {
				return err
			}
		}
	}
}

func (d *demo) killLeaderButNotDashboard(ctx context.Context) (*localcluster.Node, error) {
	watched := d.cluster.Nodes[0]
	err := d.cluster.Await(ctx, faultWithin, watched.Name+" did not hand over the lead", func() bool {
		leader, err := d.cluster.Leader(ctx)
		if leader == watched {
			d.o.Say(watched.Name, "serves your dashboard, so it hands over the lead first")
			_, _ = d.cluster.Client.Cluster().StepDown(ctx, d.cluster.Nodes[1].Name) // Await calls again, and sees whether this worked
		}
		return err == nil && leader != watched
	})
	if err != nil {
		return nil, err
	}
	return d.cluster.KillLeader(ctx)
}
