package cli

import (
	"context"
	"net"
	"net/url"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/internal/login/profile"
	"raftboard/internal/system/concurrent"
)

const (
	followWithin = 3 * time.Second  // bounds each step of a look at the members, and so what a short command waits for it
	followEvery  = time.Minute      // in a command that runs for long
	urlsAgain    = 10 * time.Minute // the longest pause before a node that gave no URL is asked again
)

// followMembers keeps the addresses in the profile current, so that it outlives the machines that it was made with. It works
// beside the command, and no failure of it concerns the command. Close waits for the first look.
func (rem *Remote) followMembers(ctx context.Context) {
	login := rem.g.login
	if !login.endpoints || !login.token || !login.profile.FollowMembers {
		return
	}
	cluster, ended := rem.Conn.Cluster(), make(chan struct{})
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	rem.stopFollowing = func() {
		stop()
		<-ended
	}
	go func() {
		defer close(ended)
		readdress(ctx, cluster, login.profile)
		for concurrent.Sleep(running, followEvery) == nil {
			readdress(running, cluster, login.profile)
		}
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

func readdress(ctx context.Context, cluster *client.Cluster, used *profile.Profile) {
	ctx, cancel := context.WithTimeout(ctx, 3*followWithin)
	defer cancel()
	step := time.AfterFunc(followWithin, cancel)
	defer step.Stop()
	members, unanswered := cluster.Membership(ctx, true)
	p, unreadable := profile.UserStore().Read(used.Name) // another command may have written it since
	if unanswered != nil || unreadable != nil || p.ClusterID != used.ClusterID {
		return
	}
	// A node that is still joining soon has a URL, but one that is down costs a second each time. So the pauses double.
	lacksURLs := len(p.URLs) < len(members.Endpoints) && p.Age() > min(time.Since(p.Changed)/2, urlsAgain)
	if slices.Equal(withFixed(members.Endpoints, p.Fixed), p.Endpoints) && !lacksURLs || !p.Writable() {
		return
	}
	step.Reset(followWithin)
	// One node's list may be out of date, as that of a removed node is.
	if members, unanswered = cluster.Membership(ctx, false); unanswered != nil || len(members.Endpoints) == 0 {
		return
	}
	step.Reset(followWithin)
	urls := cluster.HTTPURLs(ctx)
	if len(urls) < len(members.Endpoints) { // a member that is down keeps its URL
		urls = withFixed(urls, urlsOnHosts(p.URLs, members.Endpoints))
	}
	_ = p.Readdress(withFixed(members.Endpoints, p.Fixed), urls) // the next command tries again
}

// withFixed puts the addresses that stay behind those that were found.
func withFixed(found, fixed []string) []string {
	return slices.Concat(found, slices.DeleteFunc(slices.Clone(fixed), func(addr string) bool { return slices.Contains(found, addr) }))
}

func urlsOnHosts(urls, endpoints []string) []string {
	return slices.DeleteFunc(slices.Clone(urls), func(text string) bool {
		u, err := url.Parse(text)
		return err != nil || !slices.ContainsFunc(endpoints, func(addr string) bool {
			host, _, _ := net.SplitHostPort(addr)
			return host == u.Hostname()
		})
	})
}
