package transport

import (
	"context"
	"math"
	"path/filepath"

	"raftboard/fsm/state"
	"raftboard/internal/platform"
	"raftboard/transport/internal/query"
)

// indexMargin is how much disk space the search indexes leave free, on top of what a node requires for writes. So when a volume
// fills up, the node gives up its indexes before it has to refuse writes.
const indexMargin = 64 << 20

// newIndexes may run before the node is open, since nothing is searched until then.
func (s *Server) newIndexes() *query.Indexes {
	host := query.Host{
		Memory:     s.cfg.Memory,
		Installing: func() bool { return s.member.Node.Load().Installing() },
		Grew:       func(bytes int64) { s.member.Node.Load().Scratch.Add(bytes) },
		Warn:       s.cfg.Logger.Named("search").Warn,
		Spare: func() int {
			spare, known := s.member.Node.Load().SpareSpace()
			if !known {
				return math.MaxInt
			}
			return spare - indexMargin
		},
	}
	if !platform.IsInMemory(s.cfg.DataDir) {
		host.Create = query.IndexFilesIn(filepath.Join(s.cfg.DataDir, "raft"))
	}
	return query.NewIndexes(host)
}

// scrubIndexes is a node.ScrubStep. If it runs before the node is open, there is no index yet.
func (s *Server) scrubIndexes(ctx context.Context, _ uint64) error {
	return s.service.Indexes.Scrub(ctx, func() *state.View { return s.member.Node.Load().View() })
}
