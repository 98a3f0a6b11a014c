package transport_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"raftboard/internal/concurrent"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// stopper tells nodes to stop, and stops each one when it may.
type stopper struct {
	*clustertest.Cluster
	t   *testing.T
	may map[int]<-chan struct{}
}

func keepingMajority(t *testing.T, nodes int) stopper {
	c := clustertest.Start(t, clustertest.Options{Nodes: nodes, Configure: func(_ int, cfg *transport.Config) { cfg.KeepMajority = true }})
	return stopper{c, t, map[int]<-chan struct{}{}}
}

func (s stopper) tell(nodes ...int) {
	asked, ask := context.WithCancel(context.Background())
	ask()
	for _, i := range nodes {
		s.may[i] = s.Running(i).MayStop(asked)
	}
}

// want checks which nodes stop within the next 20 s.
func (s stopper) want(nodes ...int) {
	s.t.Helper()
	var stopped []int
	for range 200 {
		time.Sleep(100 * time.Millisecond)
		for i, may := range s.may {
			if concurrent.Closed(may) {
				if err := s.Stop(i); err != nil {
					s.t.Fatal(err)
				}
				delete(s.may, i)
				stopped = append(stopped, i)
			}
		}
	}
	if slices.Sort(stopped); !slices.Equal(stopped, nodes) {
		s.t.Fatalf("the nodes %v stopped, want %v\n%s", stopped, nodes, s.States())
	}
}

func TestANodeThatKeepsTheMajorityStopsOnlyWhenAnotherIsBack(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := keepingMajority(t, 3)
		s.Kill(s.Leader()) // the election that follows is no lost majority
		down := slices.IndexFunc(s.Members, func(m *clustertest.Member) bool { return m.Server == nil })
		told := (down + 1) % 3
		s.tell(told)
		s.want()
		as(t, s.Cluster, "w1", told).ok(add("facts/x", "1"))
		s.Restart(down)
		s.want(told)
	})
}

func TestNodesThatKeepTheMajorityDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := keepingMajority(t, 3)
		s.tell(0, 1)
		s.want(1)
		s.tell(2) // now the whole cluster is to stop
		s.want(0, 2)
		s.Restart(0)
		s.tell(0) // there is no majority to keep
		s.want(0)
	})
}
