package transport_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"

	"raftboard/gateway"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// shortOfBuffers fails every other accept.
type shortOfBuffers struct {
	net.Listener
	calls atomic.Int32
}

func (l *shortOfBuffers) Accept() (net.Conn, error) {
	if l.calls.Add(1)%2 == 1 {
		return nil, &net.OpError{Op: "accept", Err: syscall.ENOBUFS}
	}
	return l.Listener.Accept()
}

func TestAPortOutlastsAFailedAcceptAndALostPortEndsTheNode(t *testing.T) {
	t.Parallel()
	const web, admin = "127.0.1.1:8972", "127.0.1.1:8973"
	for flag, addr := range map[string]string{"--grpc-addr": "127.0.1.1:8970", "--raft-addr": "127.0.1.1:8971", "--http-addr": web, "--admin-addr": admin} {
		bubble(t, func(t *testing.T) {
			sockets := map[string]net.Listener{}
			c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
				cfg.HTTPAddr, cfg.AdminAddr, cfg.Gateway = web, admin, gateway.New
				listen := cfg.Network.Listen
				cfg.Network.Listen = func(addr string) (_ net.Listener, err error) {
					sockets[addr], err = listen(addr)
					return &shortOfBuffers{Listener: sockets[addr]}, err
				}
			}})
			as(t, c, "w1", 0).ok(add("facts/x", "1"))
			browser := http.Client{Transport: &http.Transport{DialContext: dialTCP(c), DisableKeepAlives: true}}
			for _, url := range []string{web + "/v1/whoami", admin + "/readyz"} {
				answer, err := browser.Get("http://" + url)
				noError(t, err)
				noError(t, answer.Body.Close())
			}
			noError(t, sockets[addr].Close())
			if err := c.Died(0); !errors.Is(err, net.ErrClosed) || !strings.Contains(err.Error(), flag) {
				t.Errorf("without %s the node ended with: %v", flag, err)
			}
		})
	}
}

func TestIdleHealthAndReflectionStreamsDoNotHoldUpAStop(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		conn := c.Conn("balancer", 0)
		reflection, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(t.Context())
		noError(t, err)
		watch, err := healthpb.NewHealthClient(conn).Watch(t.Context(), &healthpb.HealthCheckRequest{})
		noError(t, err)
		_, err = watch.Recv()
		noError(t, err)
		began := time.Now()
		noError(t, c.Stop(0))
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the stop took %v", took)
		}
		if last, err := watch.Recv(); last.GetStatus() != healthpb.HealthCheckResponse_NOT_SERVING {
			t.Errorf("the watcher heard %v, %v", last, err)
		}
		if _, err := reflection.Recv(); status.Code(err) != codes.Unavailable {
			t.Errorf("reflection ended with %v", err)
		}
	})
}

func TestAConnectionThatNeverSpeaksDelaysAStopOnlyByItsHandshake(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		_, err := c.Dial(context.Background(), c.Addr(0))
		noError(t, err)
		time.Sleep(time.Second)
		began := time.Now()
		noError(t, c.Stop(0))
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("the stop took %v", took)
		}
	})
}
