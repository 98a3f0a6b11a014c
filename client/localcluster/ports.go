package localcluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
)

// Ports are taken below the range that systems give to outgoing connections: the port of a node
// that is down would otherwise be handed to somebody before the node is back.
const (
	firstPort = 20_000
	lastPort  = 32_000
	portTries = 2_000
)

// FreePorts finds n ports of 127.0.0.1 on which nobody listens.
func FreePorts(n int) ([]int, error) {
	ports, reserved, err := reservePorts(n)
	reserved.release()
	return ports, err
}

// ReservePorts is FreePorts for clusters that run side by side: neither function gives these ports out again
// until release is called. After an error, release does nothing.
func ReservePorts(n int) (ports []int, release func(), err error) {
	ports, reserved, err := reservePorts(n)
	return ports, reserved.release, err
}

// reservation holds the UDP ports with the same numbers. That keeps other clusters on this machine
// away from the TCP ports of a node that has not started yet, or is down.
type reservation []net.PacketConn

func (r reservation) release() {
	for _, mark := range r {
		_ = mark.Close()
	}
}

func reservePorts(n int) (ports []int, reserved reservation, err error) {
	for range portTries {
		port := firstPort + rand.IntN(lastPort-firstPort)
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		mark, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		reserved = append(reserved, mark)
		if l, err := net.Listen("tcp", addr); err != nil || l.Close() != nil {
			continue
		}
		if ports = append(ports, port); len(ports) == n {
			return ports, reserved, nil
		}
	}
	reserved.release()
	return nil, nil, errors.New("no free ports on 127.0.0.1 between 20000 and 32000")
}
