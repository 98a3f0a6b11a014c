package transport

import "context"

// MayStop returns a channel that closes when it is time to call Stop. Normally that is as soon as the context asked ends. With
// Config.KeepMajority, the node first goes on serving until the cluster can do without its vote.
func (s *Server) MayStop(asked context.Context) <-chan struct{} {
	if !s.cfg.KeepMajority {
		return asked.Done()
	}
	may := make(chan struct{})
	context.AfterFunc(asked, func() {
		s.monitor.AwaitSpare(s.ctx, func() {
			s.cfg.Logger.Warn("this node was told to stop, and waits until the cluster can do without its vote",
				"hint", "`raftboard status` names the voters to repair; a second signal ends the process at once")
		})
		if s.ctx.Err() == nil { // otherwise the server has ended by itself, and Wait gives the reason
			close(may)
		}
	})
	return may
}
