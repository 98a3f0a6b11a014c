package cli

import (
	"context"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/nodesfile"
	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
)

// followCluster sets the client's callbacks for a cluster whose nodes change. The client gets further addresses from the profile, or
// from the file that a parent command keeps current. In turn, the members that the client learns of are passed on to the profile and to
// this process's children.
func (rem *Remote) followCluster(cfg *client.Config) {
	if endpointsAreFromProfile := rem.g.login.endpoints; endpointsAreFromProfile {
		p := rem.g.login.profile
		cfg.FindNodes = func() client.Membership {
			return client.Membership{ClusterID: p.ClusterID, Endpoints: p.SavedEndpoints()}
		}
	} else {
		nodesfile.Follow(cfg)
	}
	cfg.OnMembers = func(members client.Membership) {
		rem.members.Store(&members)
		rem.saver.Load().Heard()
		rem.shared.Load().membersChanged()
	}
	earlierOnState := cfg.OnState
	cfg.OnState = func(state client.State) {
		if earlierOnState != nil {
			earlierOnState(state)
		}
		if state.Kind == client.StateConnected {
			rem.outage.end()
			return
		}
		rem.shared.Load().doubtURLs()
		rem.outage.begin(rem.explainOutage)
	}
}

func (rem *Remote) knownMembers() client.Membership {
	if members := rem.members.Load(); members != nil {
		return *members
	}
	return client.Membership{}
}

// knownEndpoints returns all known addresses of nodes, beginning with the one that the client tries first.
func (rem *Remote) knownEndpoints() []string {
	inherited, _ := nodesfile.Inherited(rem.g.Endpoints)
	return profile.Behind(profile.Behind(inherited.Endpoints, rem.g.Endpoints), rem.knownMembers().Endpoints)
}

// explainOutage says why a command still waits, if that is because it can reach no node.
func (rem *Remote) explainOutage(ctx context.Context) (explained bool) {
	endpoints := rem.knownEndpoints()
	p := runProbe(ctx, rem.Dial, endpoints)
	defer p.stop()
	if p.causes == nil || ctx.Err() != nil {
		return false
	}
	err := rem.unreachable(endpoints, p.causes)
	_, next := exitcode.Explain(err)
	rem.console.Warn("warning: waiting, because %v; %s", err, next)
	return true
}

// outageNotice explains a lost connection to the user, once. The notice is delayed, so that a command which does not wait for the
// cluster has failed with its own error by then.
type outageNotice struct {
	mu     sync.Mutex
	cancel func() // nil unless a notice is due or was given
}

func (n *outageNotice) begin(explain func(context.Context) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	timer := time.AfterFunc(noLeader+time.Second, func() {
		if !explain(ctx) && ctx.Err() == nil {
			n.end() // nothing was said, so a later call of begin may try again
		}
	})
	n.cancel = func() {
		timer.Stop()
		cancel()
	}
}

func (n *outageNotice) end() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cancel != nil {
		n.cancel()
		n.cancel = nil
	}
}
