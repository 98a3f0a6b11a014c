package mcp

import (
	"context"

	"raftboard/client"
	"raftboard/gateway/toolset"
)

// caller returns the agent of one call. A bridge with the token of a job asks the board what that reaches, and keeps the
// answer. If the board cannot be read, the call goes on, and says what is wrong.
func (s *session) caller(ctx context.Context) *toolset.Agent {
	if !s.hasJobToken {
		return &s.agent
	}
	if s.job.Load() == nil {
		ctx, cancel := context.WithTimeout(ctx, 2*describeWithin)
		defer cancel()
		if answer, _, err := s.agent.Client.BoardOf(s.agent.Board, "").Describe(ctx, client.ReadOptions{}); err == nil {
			s.job.Store(answer.Job)
		}
	}
	agent := s.agent
	agent.Confine(s.job.Load())
	return &agent
}
