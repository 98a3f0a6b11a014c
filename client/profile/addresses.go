package profile

import (
	"context"
	"net"
	"net/url"
	"slices"
	"sync/atomic"
	"time"
)

// MovedHint is the next step when no address of a saved login answers.
const MovedHint = "start the nodes of this cluster again (raftboard serve); if they have all moved, run raftboard login with a new string"

const (
	followWithin = 3 * time.Second  // bounds each call to the cluster, and so how long a short command waits for Save
	followEvery  = time.Minute      // the members are polled too, because nodes before 0.5.0 announce no changes
	urlsAgain    = 10 * time.Minute // the longest pause before a node that gave no URL is asked again
)

// SavedEndpoints reads the endpoints again. It returns none if the profile is gone, or now belongs to another cluster.
func (p Profile) SavedEndpoints() []string {
	now, _ := p.reread()
	return now.Endpoints
}

func (p Profile) reread() (now Profile, same bool) {
	now = Profile{Name: p.Name, Dir: p.Dir}
	if now.readSettings() != nil || now.ClusterID != p.ClusterID {
		return Profile{}, false
	}
	return now, true
}

// AddressSaver keeps the addresses in a profile current, so that it outlives the machines that it was made with.
type AddressSaver struct {
	used      Profile
	endpoints func(ctx context.Context, local bool) ([]string, error)
	urls      func(context.Context) []string

	wake   chan struct{}
	heard  atomic.Int64 // counts the different lists of members
	saved  int64        // the value of heard for which the profile is current; it starts at 1, because the first list is no change
	looked bool         // a node has answered a call of Save
}

// NewAddressSaver takes the calls that ask the cluster for its endpoints and its URLs. With local, endpoints may answer from one
// node's own list of members.
func NewAddressSaver(used Profile, endpoints func(ctx context.Context, local bool) ([]string, error), urls func(context.Context) []string) *AddressSaver {
	return &AddressSaver{used: used, endpoints: endpoints, urls: urls, wake: make(chan struct{}, 1), saved: 1}
}

// Heard tells Run of the first list of members, or of a changed one. It does not wait, and does nothing on a nil saver.
func (s *AddressSaver) Heard() {
	if s == nil {
		return
	}
	s.heard.Add(1)
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Run saves after each call of Heard, and periodically after the first, until ctx ends.
func (s *AddressSaver) Run(ctx context.Context) {
	var again <-chan time.Time
	for retry := time.Second; ; {
		select {
		case <-s.wake:
			// Save has already seen this list, as it has when a short command calls it before Run.
			if s.looked && s.heard.Load() <= s.saved {
				again = time.After(followEvery)
				continue
			}
		case <-again:
		case <-ctx.Done():
			return
		}
		if s.Save(ctx) {
			again = time.After(followEvery)
			retry = time.Second
		} else { // try again soon, because a change of members often comes with an election, during which Save fails
			again = time.After(retry)
			retry = min(2*retry, followEvery)
		}
	}
}

// Save asks for the members once, and updates the profile if it is out of date. It returns false if
// it should be tried again. It must not be called while Run runs.
func (s *AddressSaver) Save(ctx context.Context) (settled bool) {
	caller := ctx
	ctx, cancel := context.WithTimeout(ctx, 3*followWithin)
	defer cancel()
	// Each of the three calls below gets followWithin, after which this timer cancels ctx.
	step := time.AfterFunc(followWithin, cancel)
	defer step.Stop()
	heard := max(s.heard.Load(), s.saved)
	const fromOneNode, fromCluster = true, false
	endpoints, err := s.endpoints(ctx, fromOneNode)
	if err != nil {
		return false
	}
	s.looked = true
	p, same := s.used.reread() // another command may have written it since
	// A node that is still joining soon has a URL, but asking one that is down costs a second each time. So the pauses between
	// such tries double: the time since the profile was written (Age) must exceed half the time since its endpoints changed.
	retriesURLs := len(p.URLs) < len(endpoints) && p.age() > min(time.Since(p.Changed)/2, urlsAgain)
	outdated := heard > s.saved || retriesURLs || !slices.Equal(Behind(endpoints, p.Fixed), p.Endpoints)
	if !same || !outdated || !p.writable() {
		return true
	}
	step.Reset(followWithin)
	// The first answer was one node's own list, which may be out of date, as that of a removed node is. So ask the cluster before
	// storing it.
	if endpoints, err = s.endpoints(ctx, fromCluster); err != nil || len(endpoints) == 0 {
		return false
	}
	step.Reset(followWithin)
	urls := s.urls(ctx)
	if len(urls) < len(endpoints) { // a member that is down keeps its URL
		urls = Behind(urls, urlsOnHosts(p.URLs, endpoints))
	}
	// If the program is ending, the search for URLs may have been cut short, so its result is not stored.
	if caller.Err() != nil || p.Readdress(Behind(endpoints, p.Fixed), urls) != nil {
		return false
	}
	s.saved = heard
	return true
}

// Behind returns the found addresses, followed by the fixed ones that are not among them.
func Behind(found, fixed []string) []string {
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
