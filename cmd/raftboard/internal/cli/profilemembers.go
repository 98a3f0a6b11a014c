package cli

import (
	"context"

	"raftboard/client"
	"raftboard/internal/login/profile"
)

// followMembers keeps the addresses in the profile current. It works beside the command, and no failure of it concerns the
// command. Close waits for the first look.
func (rem *Remote) followMembers(ctx context.Context) {
	login := rem.g.login
	if !login.endpoints || !login.token || !login.profile.FollowMembers {
		return
	}
	cluster, ended := rem.Conn.Cluster(), make(chan struct{})
	saver := profile.NewAddressSaver(*login.profile, func(ctx context.Context, local bool) ([]string, error) {
		members, err := cluster.Membership(ctx, local)
		return members.Endpoints, err
	}, cluster.HTTPURLs)
	rem.saver.Store(saver)
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	rem.stopFollowing = func() {
		stop()
		<-ended
	}
	go func() {
		defer close(ended)
		saver.Save(ctx)
		saver.Run(running)
	}()
}

// FollowMembers does the same for a command that dials a client of its own.
func (rem *Remote) FollowMembers(ctx context.Context, cfg client.Config) (err error) {
	if p := rem.g.login.profile; p != nil && p.FollowMembers {
		if rem.Conn, err = client.Dial(cfg); err == nil {
			rem.followMembers(ctx)
		}
	}
	return err
}
