package httpport

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

// ClusterID implements inprocess.Node.
func (p *Port) ClusterID() (string, *boardpb.Result) {
	id, _ := p.Member.Identity()
	if id == "" {
		return "", p.Member.NoMember()
	}
	return id, nil
}

// Members implements inprocess.Node.
func (p *Port) Members() *inprocess.Members { return p.Member.Roster().HTTP }

// Stopping implements inprocess.Node.
func (p *Port) Stopping() <-chan struct{} { return p.Member.Draining }
