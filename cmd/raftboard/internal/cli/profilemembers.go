package cli

import (
	"context"

	"raftboard/client"
	"raftboard/client/profile"
)

// followMembers keeps the nodes' addresses in the profile current. It runs in the background, and its failures do not
// fail the command. Close waits for its first update.
func (rem *Remote) followMembers(ctx context.Context) {
	login := rem.g.login
	usesProfile := login.endpoints && login.token // both the endpoints and the token come from the profile
	if !usesProfile || !login.profile.FollowMembers {
		return
	}
	cluster := rem.Conn.Cluster()
	saver := profile.NewAddressSaver(*login.profile, func(ctx context.Context, local bool) ([]string, error) {
		members, err := cluster.Membership(ctx, local)
		return members.Endpoints, err
	}, cluster.HTTPURLs)
	rem.saver.Store(saver)
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	rem.stopFollowing = func() {
		stop()
		<-ended
	}
	go func() {
		defer close(ended)
		saver.Save(ctx) // stop does not end ctx, so the first update runs to its end
		saver.Run(running)
	}()
}

// FollowMembers is followMembers for a command that does not call Connect, but dials a client of its own.
func (rem *Remote) FollowMembers(ctx context.Context, cfg client.Config) (err error) {
	if p := rem.g.login.profile; p != nil && p.FollowMembers {
		if rem.Conn, err = client.Dial(cfg); err == nil {
			rem.followMembers(ctx)
		}
	}
	return err
}
