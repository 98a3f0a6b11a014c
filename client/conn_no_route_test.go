package client_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"raftboard/client"
)

func TestAnErrorSuggestsAProxyOnlyIfNoNodeHasARoute(t *testing.T) {
	t.Parallel()
	for second, want := range map[error]bool{syscall.ENETUNREACH: true, syscall.ECONNREFUSED: false} {
		synctest.Test(t, func(t *testing.T) {
			causes := map[string]error{"a:8970": syscall.ENETUNREACH, "b:8970": second}
			c, err := client.Dial(client.Config{Endpoints: []string{"a:8970", "b:8970"}, As: "ann",
				Dialer: func(_ context.Context, addr string) (net.Conn, error) { return nil, causes[addr] }})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			_, _, onSession := c.Board("").Get(t.Context(), "plan", client.ReadOptions{})
			_, unary := c.Cluster().WhoAmI(t.Context())
			for _, err := range []error{onSession, unary} {
				if !errors.Is(err, client.ErrUnavailable) || strings.Contains(err.Error(), "set HTTPS_PROXY") != want {
					t.Errorf("with %v at the second node, the error is %v", second, err)
				}
			}
		})
	}
}
