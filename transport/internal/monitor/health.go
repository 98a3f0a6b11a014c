package monitor

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/pprof"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"raftboard/internal/platform"
	"raftboard/transport/metrics"
)

const (
	// The services of the health protocol: "" is the process, boardHealth says whether
	// this node answers reads, leaderHealth is serving on the leader alone.
	boardHealth  = "raftboard.v1.Board"
	leaderHealth = "raftboard.v1.leader"

	healthEvery = 250 * time.Millisecond
	// applyStuck is how long a call of Node.Status may hang before the process counts as dead.
	applyStuck = 2 * time.Second
)

// WatchHealth keeps the health service in step with the node until ctx ends.
func (s *Monitor) WatchHealth(ctx context.Context, h *health.Server) {
	set := func(name string, serving bool) {
		status := healthpb.HealthCheckResponse_NOT_SERVING
		if serving {
			status = healthpb.HealthCheckResponse_SERVING
		}
		h.SetServingStatus(name, status)
	}
	tick := time.NewTicker(healthEvery)
	defer tick.Stop()
	for {
		n := s.Member.Node.Load()
		set("", s.Member.NotLeaving() == nil)
		set(boardHealth, s.Member.Ready() == nil)
		set(leaderHealth, n != nil && n.IsLeader())
		select {
		case <-tick.C:
		case <-s.Member.Leaving:
			h.Shutdown()
			return
		case <-ctx.Done():
			h.Shutdown()
			return
		}
	}
}

// alive returns nil while the process does its work. It never asks for a quorum, because a partition must not get the surviving
// nodes killed.
func (s *Monitor) alive() error {
	n := s.Member.Node.Load()
	if n == nil {
		return nil
	}
	if err := n.Failure(); err != nil {
		return err
	}
	return s.probe.within(applyStuck, func() { n.Status() })
}

// A sharedProbe runs one check at a time, and lets all callers wait for that one. So the probes of a node that hangs do not pile
// up goroutines.
type sharedProbe struct {
	mu   sync.Mutex
	done chan struct{} // closed when the running check ends; nil if none runs
}

// within starts the check unless one is running, and returns nil if that ends in time.
func (l *sharedProbe) within(most time.Duration, check func()) error {
	l.mu.Lock()
	done := l.done
	if done == nil {
		done = make(chan struct{})
		l.done = done
		go func() {
			check()
			l.mu.Lock()
			l.done = nil
			l.mu.Unlock()
			close(done)
		}()
	}
	l.mu.Unlock()
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-done:
		return nil
	case <-timer.C:
		return errors.New("the node does not answer")
	}
}

// Now returns the present values that /metrics shows beside its counters.
func (s *Monitor) Now() metrics.Now {
	var caExpires time.Time
	if s.Wire.Files != nil {
		caExpires = s.Wire.Files.AuthorityExpires()
	}
	sessions, watchers, refused := s.Load()
	var elections uint32
	if n := s.Member.Node.Load(); n != nil {
		elections = recentElections(n.View().Cluster(), n.Wall())
	}
	indexBytes, searches := s.Indexes.Usage()
	return metrics.Now{
		Ready: s.Member.Ready() == nil, CAExpires: caExpires, CertTTL: s.CertTTL, RecentElections: elections,
		Node: s.Member.Node.Load(), Sessions: sessions, Watchers: watchers,
		Refused:  refused,
		LogBytes: platform.DirBytes(filepath.Join(s.DataDir, "raft")), CertExpires: s.Wire.Expires(),
		Backups: s.Backups.State(), BackupFailures: s.Backups.Failures(),
		Attachments: s.storeForMetrics(), AttachmentsLost: s.Attachments.Lost(), SearchIndexBytes: indexBytes, Searches: searches,
		SearchDiskBytes: s.Indexes.DiskBytes(), Scrub: s.scrubState(),
		NameOf: func(id string) string {
			if known := s.Member.NodeByID(id); known != nil {
				return known.Name
			}
			return id
		},
	}
}

// AdminHandler serves the admin port: the probes, which give their reason in the body, the metrics for Prometheus, and the
// profiles of the Go runtime. They show what this process does, and nothing of what a board holds.
func (s *Monitor) AdminHandler(series http.Handler) http.Handler {
	mux := http.NewServeMux()
	probe := func(check func() error) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			if err := check(); err != nil {
				w.WriteHeader(http.StatusServiceUnavailable)
				_, _ = w.Write([]byte(err.Error() + "\n"))
				return
			}
			_, _ = w.Write([]byte("ok\n"))
		}
	}
	mux.HandleFunc("GET /livez", probe(s.alive))
	mux.HandleFunc("GET /readyz", probe(s.Member.Ready))
	mux.Handle("GET /metrics", series)
	mux.HandleFunc("GET /debug/pprof/", pprof.Index) // each profile by its name: heap, goroutine, mutex
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	return mux
}

// ServeAdmin runs the admin port until stop is called.
func ServeAdmin(listener net.Listener, handler http.Handler) (stop func()) {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = server.Serve(listener)
	}()
	return func() {
		_ = server.Close()
		<-done
	}
}
