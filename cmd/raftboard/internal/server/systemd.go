package server

import (
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// systemdNotifier speaks systemd's protocol: datagrams of NAME=VALUE lines to the socket in NOTIFY_SOCKET.
type systemdNotifier struct{ conn net.Conn }

// newSystemdNotifier returns a notifier, which does nothing if systemd does not listen.
func newSystemdNotifier() *systemdNotifier {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return &systemdNotifier{}
	}
	if strings.HasPrefix(path, "@") {
		path = "\x00" + path[1:] // an abstract socket
	}
	conn, err := net.Dial("unixgram", path)
	if err != nil {
		return &systemdNotifier{} // the node can serve without systemd
	}
	return &systemdNotifier{conn: conn}
}

func (n *systemdNotifier) Say(lines ...string) {
	if n.conn != nil {
		_, _ = n.conn.Write([]byte(strings.Join(lines, "\n")))
	}
}

const startExtension = time.Minute

// ExtendStart keeps systemd waiting until started is called. A large state can take longer to load than any
// TimeoutStartSec, and a node that is killed for it only begins again.
func (n *systemdNotifier) ExtendStart() (started func()) {
	done := make(chan struct{})
	go func() {
		for {
			n.Say(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", startExtension.Microseconds()))
			select {
			case <-done:
				return
			case <-time.After(startExtension / 4):
			}
		}
	}()
	return func() { done <- struct{}{} }
}
