package wan

import (
	"bytes"
	"io"
	"math/rand/v2"
	"time"
)

const (
	// longestQueue is how long a packet may wait for a link with a rate. Later ones are dropped, as in a router.
	longestQueue = 50 * time.Millisecond
	// mostInFlight bounds a link's memory at about 24 MB, which is more than TCP's largest default window.
	mostInFlight = 1 << 14
)

// link is one direction between two hosts.
type link struct {
	shape     Shape
	dice      *rand.Rand
	inFlight  chan packet
	busyUntil time.Time
	carried   int64 // bytes
}

type packet struct {
	data []byte
	due  time.Time
}

func newLink(s Shape, seed uint64) *link {
	return &link{shape: s, dice: rand.New(rand.NewPCG(seed, 0)), inFlight: make(chan packet, mostInFlight)}
}

// send copies a packet onto the link, or drops it. It never waits, and only one goroutine may call it at a time.
func (l *link) send(data []byte) {
	leaves := time.Now()
	queue := max(l.busyUntil.Sub(leaves), 0)
	if l.dice.Float64() < l.shape.Loss || queue > longestQueue || len(l.inFlight) == mostInFlight {
		return
	}
	if l.shape.Rate > 0 {
		leaves = leaves.Add(queue + time.Duration(len(data))*time.Second/time.Duration(l.shape.Rate))
		l.busyUntil = leaves
	}
	jitter := time.Duration(l.dice.Float64() * float64(l.shape.Jitter))
	l.carried += int64(len(data))
	l.inFlight <- packet{bytes.Clone(data), leaves.Add(l.shape.Delay + jitter)}
}

// deliver writes each packet when it is due, until inFlight is closed.
func (l *link) deliver(to io.Writer) {
	for p := range l.inFlight {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // a host that is gone loses its packets
	}
}
