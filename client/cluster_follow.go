package client

import (
	"context"
	"slices"

	"raftboard/client/profile"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// followCluster starts a new client's background work on the list of nodes: it saves their addresses in the login,
// and tells Config.OnMembers of changes.
func (c *Client) followCluster() {
	r := c.routes
	r.beginAtFoundNode()
	if c.cfg.login != nil && c.cfg.login.FollowMembers {
		r.saver = profile.NewAddressSaver(*c.cfg.login, c.memberEndpoints, c.Cluster().HTTPURLs)
		c.start(func() { r.saver.Run(c.ctx) })
	}
	if c.cfg.OnMembers != nil {
		r.membersChanged = make(chan struct{}, 1)
		c.start(r.tellMembers)
		r.stayConnected()
	}
}

func (c *Client) memberEndpoints(ctx context.Context, local bool) ([]string, error) {
	members, err := c.Cluster().Membership(ctx, local)
	return members.Endpoints, err
}

// settleLogin detaches a Config from its saved login if the caller has replaced the endpoints or has set a token. Otherwise it gives
// FindNodes a default, so that the client finds the nodes that other programs have saved in that login.
func (c *Config) settleLogin() {
	login := c.login
	hasOwnToken := c.Token != "" || c.TokenFile != ""
	if login == nil || !slices.Equal(c.Endpoints, login.Endpoints) || hasOwnToken {
		c.login = nil
	} else if c.FindNodes == nil {
		c.FindNodes = func() Membership { return Membership{ClusterID: login.ClusterID, Endpoints: login.SavedEndpoints()} }
	}
}

// noteMembers passes a new list of members on to the saved login and to Config.OnMembers, if any address has changed.
// Called with r.mu held.
func (r *router) noteMembers(list *wirepb.MembersResponse) {
	r.clusterID.Store(list.ClusterId)
	r.stayConnected() // a node can announce changes of the members only over an open connection
	sameAddresses := func(a, b *boardpb.Node) bool { return a.GrpcAddr == b.GrpcAddr && a.HttpUrl == b.HttpUrl }
	if slices.EqualFunc(r.members.GetMembers(), list.Members, sameAddresses) {
		return
	}
	r.members = list
	r.saver.Heard() // wake the saver, which writes the addresses into the login
	select {
	case r.membersChanged <- struct{}{}:
	default:
	}
}

func (r *router) tellMembers() {
	for {
		select {
		case <-r.membersChanged:
			r.c.cfg.OnMembers(r.knownMembers())
		case <-r.c.ctx.Done():
			return
		}
	}
}

func (r *router) knownMembers() Membership {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members == nil {
		return Membership{}
	}
	return r.membershipOf(r.members)
}

func (r *router) membershipOf(list *wirepb.MembersResponse) Membership {
	endpoints := slices.DeleteFunc(memberAddresses(list), func(addr string) bool { return !r.mayLearn(addr) })
	return Membership{ClusterID: list.ClusterId, Endpoints: endpoints}
}

// knownNodes is Config.FindNodes for the clients of Board.As.
func (c *Client) knownNodes() Membership {
	known := c.routes.knownMembers()
	if known.ClusterID == "" && c.cfg.FindNodes != nil {
		return c.cfg.FindNodes()
	}
	return known
}
