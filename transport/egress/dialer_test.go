package egress

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const (
	never   = time.Hour
	refused = -1
	granted = "HTTP/1.0 200 OK\r\n\r\ntunnel"
)

func setProxy(t *testing.T, value, exempt string) {
	for _, name := range Variables() {
		t.Setenv(name, "")
	}
	t.Setenv("https_proxy", value)
	t.Setenv("no_proxy", exempt)
}

// network has a node that connects after a delay, and a proxy with one answer.
func network(delay *time.Duration, answer string) *Dialer {
	return &Dialer{network: func(ctx context.Context, addr string) (net.Conn, error) {
		near, far := net.Pipe()
		if addr == "gate:3128" {
			go func() {
				if _, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
					_, _ = io.WriteString(far, answer)
				}
			}()
			return near, nil
		}
		if *delay == refused {
			return nil, syscall.ECONNREFUSED
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(*delay):
			go func() { _, _ = io.WriteString(far, "direct") }()
			return near, nil
		}
	}}
}

func TestWhichWayEachDialTakes(t *testing.T) {
	setProxy(t, "http://ann:secret@gate:3128", "")
	const far = 600 * time.Millisecond
	type dial struct {
		delay time.Duration
		says  string
		takes time.Duration
	}
	for name, tc := range map[string]struct {
		answer string
		dials  []dial
	}{
		"a near node":              {granted, []dial{{0, "direct", 0}}},
		"a far node is remembered": {granted, []dial{{far, "tunnel", usualHeadStart}, {far, "direct", far}}},
		"swallowed packets":        {granted, []dial{{never, "tunnel", usualHeadStart}, {never, "tunnel", 0}}},
		"a new firewall":           {granted, []dial{{0, "direct", 0}, {refused, "refused", 0}, {refused, "tunnel", 0}}},
		"a hung proxy":             {"", []dial{{far, "direct", far}, {refused, "refused", 0}, {never, "failed (no answer)", raceTime}}},
		"a forbidden port":         {"HTTP/1.1 403 secret\r\n\r\n", []dial{{far, "direct", far}, {never, "allow CONNECT to n1:8970", raceTime}}},
		"a wrong password":         {"HTTP/1.1 407\n\n", []dial{{refused, "USER:PASSWORD", 0}}},
		"another protocol":         {"SSH-2.0\r\n", []dial{{refused, "not HTTP", 0}}},
		"an endless answer":        {strings.Repeat("H", 2*maxAnswerBytes), []dial{{refused, "not HTTP", 0}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var delay time.Duration
			d := network(&delay, tc.answer)
			for i, want := range tc.dials {
				delay = want.delay
				began, got := time.Now(), make([]byte, len("direct"))
				conn, err := d.Dial(t.Context(), "n1:8970")
				if err == nil {
					_, err = io.ReadFull(conn, got)
					err = errors.Join(err, conn.Close())
				}
				if err != nil {
					got = []byte(err.Error())
				}
				if took := time.Since(began); !strings.Contains(string(got), want.says) || strings.Contains(string(got), "secret") || took != want.takes {
					t.Errorf("%s, dial %d: %s after %v, want %v", name, i, got, took, want)
				}
				time.Sleep(2 * raceTime)
				synctest.Wait()
			}
		})
	}
}

func TestLoopbackAndListedAddressesGetNoProxy(t *testing.T) {
	setProxy(t, "gate", "Corp.test, .sub.test,10.0.0.0/8,n1:1,fd00::1")
	for addrs, proxied := range map[string]bool{
		"localhost:1 a.localhost:1 127.0.1.1:1 [::1]:1 :1 0.0.0.0:1 corp.test:1 a.corp.test:1 a.sub.test:1 10.1.2.3:1 n1:1 [fd00::1]:1": false,
		"mycorp.test:1 sub.test:1 192.0.2.1:1 n1:2 [fd00::2]:1":                                                                         true,
	} {
		for addr := range strings.FieldsSeq(addrs) {
			if got := proxyFor(addr) != nil; got != proxied {
				t.Errorf("%s has a proxy: %v", addr, got)
			}
		}
	}
}

func TestFormsOfTheVariable(t *testing.T) {
	for value, want := range map[string]proxy{
		"gate:3128":                {addr: "gate:3128"},
		"HTTPS://[fd00::1]/":       {addr: "[fd00::1]:443", secure: true},
		"http://ann:a%40b@gate":    {addr: "gate:80", credentials: "ann:a@b"},
		"http://ann:12/#@%@gate:1": {addr: "gate:1", credentials: "ann:12/#@%"},
		"socks5://gate:1080":       {},
		"http://ann:secret":        {},
	} {
		if got := *parseProxy("", value); got != want {
			t.Errorf("%s: %+v, want %+v", value, got, want)
		}
	}
}
