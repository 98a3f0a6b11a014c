package cli

import (
	"cmp"
	"context"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftboard/client"
	"raftboard/client/nodesfile"
	"raftboard/client/profile"
	"raftboard/cmd/raftboard/internal/job"
	"raftboard/internal/hint"
)

// urlsLast is how long a list of URLs is used before the nodes are asked again, because one of them may have gone down.
const urlsLast = 30 * time.Second

// sharedNodes tells child processes where the nodes are, even as the cluster's members change. A child gets the
// addresses in its variables when it starts, and can read later changes from a file.
type sharedNodes struct {
	rem     *Remote
	cluster *client.Cluster
	dir     *job.NodesDir
	userURL string // RAFTBOARD_URL, if the user has set it for this cluster
	wake    chan struct{}
	doubted atomic.Bool // the nodes may have changed since they were asked for their URLs

	asking sync.Mutex
	asked  time.Time

	mu              sync.Mutex
	endpoints, urls addresses
	// sharesURLs tells whether the file lists the nodes' own URLs. It is false if userURL is that of a proxy.
	sharesURLs bool
	// file is what the file should hold, and written is what was last written to it.
	file, written  nodesfile.Nodes
	warned, closed bool
}

// ShareNodes keeps the addresses for children current until stop is called. The caller has connected.
func (rem *Remote) ShareNodes(ctx context.Context) (stop func()) {
	s := newSharedNodes(rem)
	rem.shared.Store(s)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // children go on working after an interruption
	var running sync.WaitGroup
	running.Go(func() { s.keepCurrent(ctx) })
	return func() {
		cancel()
		running.Wait()
		s.update(func() { s.closed = true })
		s.dir.Remove()
	}
}

func newSharedNodes(rem *Remote) *sharedNodes {
	g := rem.g
	s := &sharedNodes{rem: rem, cluster: rem.Conn.Cluster(), wake: make(chan struct{}, 1), dir: job.NewNodesDir(FromRoot(os.TempDir()))}
	// Use RAFTBOARD_URL only if it is for this cluster. It is not, for example, if --endpoints overrides RAFTBOARD_ENDPOINTS.
	if !g.hasStrayURL() && (Getenv("RAFTBOARD_ENDPOINTS") == "" || g.inheritsEndpoints()) {
		s.userURL = Getenv("RAFTBOARD_URL")
	}
	s.endpoints = addresses{configured: g.Endpoints}
	s.urls = addresses{configured: splitList(cmp.Or(s.userURL, g.profileURLs())), direct: s.userURL == ""}
	s.file.Configured = g.Endpoints
	// If this process is itself the child of a raftboard command, it starts with what that command's file says.
	if outer, nested := nodesfile.Inherited(g.Endpoints); nested {
		s.file.Configured, s.file.ClusterID = outer.Configured, outer.ClusterID
		s.endpoints.found = outer.Endpoints
		s.sharesURLs = len(outer.URLs) > 0 && slices.Contains(outer.InheritedURLs, s.userURL)
	}
	return s
}

func (g *Globals) inheritsEndpoints() bool {
	return slices.Equal(splitList(Getenv("RAFTBOARD_ENDPOINTS")), g.Endpoints)
}

// keepCurrent asks the nodes for their URLs from time to time. That also writes the file again if a cleaner of the
// temporary directory has removed it.
func (s *sharedNodes) keepCurrent(ctx context.Context) {
	for ctx.Err() == nil {
		s.findURLs(ctx)
		select {
		case <-s.wake:
		case <-time.After(urlsLast):
		case <-ctx.Done():
		}
	}
}

// membersChanged updates the file, and has the URLs looked up again. Like doubtURLs, it does nothing on a nil receiver,
// which is what a command without children has.
func (s *sharedNodes) membersChanged() {
	if s == nil {
		return
	}
	s.update(func() {})
	s.doubtURLs()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *sharedNodes) doubtURLs() {
	if s != nil {
		s.doubted.Store(true)
	}
}

func (s *sharedNodes) findURLs(ctx context.Context) {
	s.asking.Lock()
	defer s.asking.Unlock()
	if !s.doubted.Swap(false) && time.Since(s.asked) < urlsLast {
		return
	}
	found := s.cluster.HTTPURLs(ctx)
	if ctx.Err() != nil { // the search was cut short
		s.doubtURLs()
		return
	}
	s.asked = time.Now()
	s.update(func() {
		s.urls.take(found)
		// The user reaches the nodes without a proxy if a configured URL is a node's own, or has a node's scheme and port.
		s.sharesURLs = s.sharesURLs || s.urls.direct || sharePort(s.urls.configured, found)
	})
}

// update makes a change, and writes the file if that is out of date.
func (s *sharedNodes) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	members := s.rem.knownMembers()
	s.endpoints.take(members.Endpoints)
	change()
	s.file.ClusterID = cmp.Or(members.ClusterID, s.file.ClusterID)
	s.file.Endpoints = profile.Behind(s.endpoints.current(), s.endpoints.found)
	if s.sharesURLs {
		s.file.URLs = s.urls.found
	}
	_, statErr := os.Stat(s.dir.File())
	isUpToDate := statErr == nil && reflect.DeepEqual(s.file, s.written)
	if s.closed || isUpToDate {
		return
	}
	err := cmp.Or(s.dir.Make(), s.file.Write(s.dir.File()))
	if err == nil {
		s.written = s.file
	} else if !s.warned {
		s.rem.console.Warn("warning: running commands will not hear of new nodes; set %s to a directory that you can write: %v", hint.Local.Choose("TMPDIR", "TMP"), err)
	}
	s.warned = err != nil
}

// handOut puts the current addresses into an environment, and notes them in the file.
func (s *sharedNodes) handOut(env []string) []string {
	var endpoints, urls string
	s.update(func() {
		endpoints, urls = strings.Join(s.endpoints.current(), ","), strings.Join(s.urls.current(), ",")
		// A script may expect a single URL. So the user's value stays as it is while it names a proxy, or a node that is still there.
		if s.userURL != "" && (!s.urls.direct || len(s.urls.stillValid()) > 0) {
			urls = s.userURL
		}
		s.file.InheritedEndpoints = profile.Behind(s.file.InheritedEndpoints, []string{endpoints})
		if urls != "" {
			s.file.InheritedURLs = profile.Behind(s.file.InheritedURLs, []string{urls})
		}
	})
	env = slices.DeleteFunc(env, func(variable string) bool { return strings.HasPrefix(variable, "RAFTBOARD_URL=") })
	if urls != "" {
		env = append(env, "RAFTBOARD_URL="+urls)
	}
	return append(env, "RAFTBOARD_ENDPOINTS="+endpoints, nodesfile.Variable+"="+s.dir.File())
}

// currentEnv is handOut after a look for nodes that are new or down. A user who has given the URL need not wait for that.
func (s *sharedNodes) currentEnv(ctx context.Context, env []string) []string {
	if s.userURL == "" {
		s.findURLs(ctx)
	}
	return s.handOut(env)
}

// InheritedEnv is for a child that gets this process's variables and not its flags. Only addresses from those variables are
// brought up to date, because a child that uses a profile finds the new ones there. The caller has called ShareNodes.
func (rem *Remote) InheritedEnv(ctx context.Context) []string {
	if !rem.g.inheritsEndpoints() {
		return os.Environ()
	}
	return rem.shared.Load().currentEnv(ctx, os.Environ())
}
