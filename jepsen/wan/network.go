package wan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
)

const deviceName = "wan0"

// Network carries packets between its hosts. Its methods may be called from any goroutine.
type Network struct {
	shapes  Links
	running sync.WaitGroup

	attaching sync.Mutex // guards hosts, so that packets do not wait while ip runs
	hosts     []host

	mu    sync.Mutex
	links map[[2]netip.Addr]*link // by sender and receiver
}

type host struct {
	namespace string
	addr      netip.Addr
	device    *os.File
}

// New returns a network without hosts.
func New(shapes Links) *Network {
	return &Network{shapes: shapes, links: map[[2]netip.Addr]*link{}}
}

// Attach adds the next host, given the path of its network namespace and its IPv4 address. The host may already have
// that address on another device. Only its packets to the other hosts of this network then take the new route.
func (n *Network) Attach(namespace, address string) error {
	addr, err := netip.ParseAddr(address)
	if err != nil {
		return err
	}
	device, err := openDevice(namespace)
	if err != nil {
		return fmt.Errorf("cannot create a TUN device in %s, which needs root and /dev/net/tun: %w", namespace, err)
	}
	n.attaching.Lock()
	defer n.attaching.Unlock()
	h := host{namespace, addr, device}
	index := len(n.hosts)
	n.hosts = append(n.hosts, h)
	n.running.Go(func() { n.forward(h) })
	err = ip(namespace, "link set lo up\nlink set %[1]s txqueuelen 5000 up\naddress add %[2]s/32 dev %[1]s", deviceName, addr)
	for other := 0; other < index && err == nil; other++ {
		err = errors.Join(n.connect(index, other), n.connect(other, index))
	}
	return err
}

func (n *Network) connect(from, to int) error {
	sender, receiver := n.hosts[from], n.hosts[to]
	l := newLink(n.shapes(from, to), rand.Uint64())
	n.mu.Lock()
	n.links[[2]netip.Addr{sender.addr, receiver.addr}] = l
	n.mu.Unlock()
	n.running.Go(func() { l.deliver(receiver.device) })
	return ip(sender.namespace, "route add %s/32 dev %s congctl cubic", receiver.addr, deviceName)
}

// forward puts a host's packets on their links, until its device is closed.
func (n *Network) forward(h host) {
	buffer := make([]byte, 1<<16)
	for {
		size, err := h.device.Read(buffer)
		if err != nil {
			return
		}
		if version := buffer[0] >> 4; version != 4 {
			continue
		}
		destination := netip.AddrFrom4([4]byte(buffer[16:20]))
		n.mu.Lock()
		if l := n.links[[2]netip.Addr{h.addr, destination}]; l != nil {
			l.send(buffer[:size])
		}
		n.mu.Unlock()
	}
}

// Carried returns the bytes that all links have carried in both directions, with headers and without dropped packets.
func (n *Network) Carried() (bytes int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.links {
		bytes += l.carried
	}
	return bytes
}

// Close removes the devices, and their routes with them.
func (n *Network) Close() (err error) {
	n.attaching.Lock()
	defer n.attaching.Unlock()
	for _, h := range n.hosts {
		err = errors.Join(err, h.device.Close())
	}
	n.mu.Lock()
	for _, l := range n.links {
		close(l.inFlight)
	}
	clear(n.links)
	n.mu.Unlock()
	n.running.Wait()
	return err
}

// ip runs commands of ip, one on each line, in a namespace.
func ip(namespace, format string, args ...any) error {
	commands := fmt.Sprintf(format, args...)
	cmd := exec.Command("nsenter", "--net="+namespace, "ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(commands)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}
