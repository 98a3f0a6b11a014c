package transport

import (
	"math"
	"path/filepath"

	"raftboard/internal/system/platform"
	"raftboard/transport/internal/query"
)

// indexMargin is how much free space the search indexes leave above what a node requires for writes. So a volume that fills up
// costs the indexes first, and the writes only later.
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
