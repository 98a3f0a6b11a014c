package platform

import (
	"cmp"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	farRoundTrip = 10 * time.Millisecond
	backlogBytes = 32 << 10
)

// WithBBROnLoss returns a connection that changes to the congestion control BBR once losses on a long link hold its data back.
// CUBIC, the usual one, takes each loss for a full link, and carries less than 1 Mbit/s at 280 ms and 1 % loss. BBR does not
// start at once, because its pacing can delay bursts of small writes. refused is told if the kernel does not allow the change.
func WithBBROnLoss(conn net.Conn, refused func(error)) net.Conn {
	tcp, isTCP := conn.(*net.TCPConn)
	if !isTCP {
		return conn
	}
	c := &lossyConn{TCPConn: tcp, refused: refused}
	if info, err := c.info(); err != nil || time.Duration(info.Rtt)*time.Microsecond < farRoundTrip {
		return conn
	}
	return c
}

type lossyConn struct {
	*net.TCPConn
	refused func(error)
	asked   atomic.Bool
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if !c.asked.Load() {
		// The connection has lost packets, and data is piling up: ask for BBR, once.
		if info, err := c.info(); err == nil && info.Total_retrans > 0 && int(info.Notsent_bytes)+len(b) >= backlogBytes {
			c.asked.Store(true)
			if err := c.control(func(fd int) error { return unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr") }); err != nil {
				c.refused(err)
			}
		}
	}
	return c.TCPConn.Write(b)
}

func (c *lossyConn) info() (info *unix.TCPInfo, err error) {
	err = c.control(func(fd int) (err error) {
		info, err = unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err
	})
	return info, err
}

func (c *lossyConn) control(call func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) { err = call(int(fd)) })
	return cmp.Or(closed, err)
}
