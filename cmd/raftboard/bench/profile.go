package bench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client/localcluster"
)

// measureWithProfiles runs measure, and saves a CPU profile of the measured period from each node and from
// this process.
func (o *Options) measureWithProfiles(ctx context.Context, cluster *localcluster.Cluster, workload string, l Load) ([]Row, error) {
	if err := os.MkdirAll(o.ProfileDir, 0o755); err != nil {
		return nil, err
	}
	leader, err := cluster.Leader(ctx)
	if err != nil {
		return nil, err
	}
	path := func(role string) string {
		return filepath.Join(o.ProfileDir, fmt.Sprintf("%s-%d-%s.pprof", workload, l.Callers, role))
	}
	group, ctx := errgroup.WithContext(ctx)
	var profiles errgroup.Group
	// A workload with a fixed number of items can end before the profiles do. The functions in l.settle run before its
	// results are checked, so waiting there keeps that check out of the profiles.
	l.settle = append(l.settle, func() { _ = profiles.Wait() }) // group reports the error
	l.began = append(l.began, func() {
		profiles.Go(func() error { return profileSelf(ctx, o.Duration, path("client")) })
		followers := 0
		for _, n := range cluster.Nodes {
			role := "leader"
			if n != leader {
				followers++
				role = fmt.Sprint("follower", followers)
			}
			profiles.Go(func() error { return profileNode(ctx, n, o.Duration, path(role)) })
		}
		group.Go(profiles.Wait)
	})
	var rows []Row
	group.Go(func() (err error) {
		rows, err = o.measure(ctx, workload, l)
		return err
	})
	err = group.Wait()
	return rows, err
}

func profileSelf(ctx context.Context, d time.Duration, path string) error {
	var profile bytes.Buffer
	if err := pprof.StartCPUProfile(&profile); err != nil {
		return err
	}
	rest(ctx, d, nil)
	pprof.StopCPUProfile()
	return os.WriteFile(path, profile.Bytes(), 0o644)
}

func profileNode(ctx context.Context, n *localcluster.Node, d time.Duration, path string) error {
	ctx, cancel := context.WithTimeout(ctx, d+drainTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", n.Admin, d/time.Second), nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	profile, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s gave no CPU profile: %s: %s", n.Name, resp.Status, profile)
	}
	return os.WriteFile(path, profile, 0o644)
}
