package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	streamValueSize = 16 << 10 // large, so that the sockets of unread streams fill up early
	streamWriteGap  = 50 * time.Millisecond
	streamWrites    = 1200
	writesPerSample = 100
)

// streamMemory is a node's memory in MiB while it serves event streams: the first sample, and the highest.
type streamMemory struct{ first, peak float64 }

// streams opens event streams at one node and writes for a minute. Every tenth stream asks for values
// and is never read. Each of the others must get every event.
func (r *runner) streams(ctx context.Context) (m streamMemory, err error) {
	opened, err := r.systems[raftboard].open(ctx, 1)
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, opened.close(ctx)) }()
	p := opened.(boardPlace)
	writes := p.httpSets(streamValueSize)
	for range callerKeys * 100 { // the history of the keys reaches its final size before the first sample
		if err := writes.Do(ctx, 0); err != nil {
			return m, err
		}
	}
	streaming, cancel := context.WithTimeout(ctx, 5*streamWrites*streamWriteGap)
	defer cancel() // closes the streams
	var readers errgroup.Group
	for i := range r.o.watchers {
		unread := i%10 == 9
		resp, err := send(streaming, p.http, http.MethodGet, fmt.Sprintf("%s/events?pattern=results/**&kind=set&values=%t", p.url(), unread), "",
			"Accept", "text/event-stream")
		if err != nil {
			return m, err
		}
		if !unread {
			readers.Go(func() error { return readEvents(resp, streamWrites) })
		}
	}
	pace := time.Tick(streamWriteGap)
	for n := range streamWrites {
		<-pace
		if err := writes.Do(streaming, 0); err != nil {
			return m, err
		}
		if n%writesPerSample == 0 || n == streamWrites-1 {
			now, err := p.liveMemory(streaming)
			if err != nil {
				return m, err
			}
			m.peak = max(m.peak, now)
			if n == 0 {
				m.first = now
			}
		}
	}
	return m, readers.Wait()
}

func readEvents(resp *http.Response, want int) error {
	lines := bufio.NewScanner(resp.Body)
	for got := 0; got < want; {
		if !lines.Scan() {
			return errors.Join(fmt.Errorf("a stream ended after %d of %d events", got, want), lines.Err())
		}
		if bytes.Contains(lines.Bytes(), []byte(`"kind":"set"`)) {
			got++
		}
	}
	return nil
}

// liveMemory is the leader's heap and stacks in MiB, right after a collection.
func (p boardPlace) liveMemory(ctx context.Context) (mib float64, err error) {
	profile, err := bodyOf(send(ctx, p.http, http.MethodGet, "http://"+p.leader.Admin+"/debug/pprof/heap?gc=1&debug=1", ""))
	parts := regexp.MustCompile(`(?m)^# (?:HeapAlloc|Stack) = (\d+)`).FindAllSubmatch(profile, -1)
	if len(parts) != 2 {
		return 0, errors.Join(errors.New("the node did not tell its memory"), err)
	}
	for _, part := range parts {
		n, _ := strconv.ParseFloat(string(part[1]), 64) // digits only
		mib += n / (1 << 20)
	}
	return mib, nil
}
