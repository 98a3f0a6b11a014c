package main

import (
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// notifier speaks systemd's protocol: datagrams of NAME=VALUE lines to the socket in NOTIFY_SOCKET.
type notifier struct{ conn net.Conn }

// newNotifier gives a silent one where systemd does not listen.
func newNotifier() *notifier {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return &notifier{}
	}
	if strings.HasPrefix(path, "@") {
		path = "\x00" + path[1:] // an abstract socket
	}
	conn, err := net.Dial("unixgram", path)
	if err != nil {
		return &notifier{} // not being supervised is no reason not to serve
	}
	return &notifier{conn: conn}
}

func (n *notifier) say(lines ...string) {
	if n.conn != nil {
		n.conn.Write([]byte(strings.Join(lines, "\n")))
	}
}

const startExtension = time.Minute

// extendStart keeps systemd waiting until started is called. A large state can take longer to load than any
// TimeoutStartSec, and a node that is killed for it only begins again.
func (n *notifier) extendStart() (started func()) {
	done := make(chan struct{})
	go func() {
		for {
			n.say(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", startExtension.Microseconds()))
			select {
			case <-done:
				return
			case <-time.After(startExtension / 4):
			}
		}
	}()
	return func() { done <- struct{}{} }
}
