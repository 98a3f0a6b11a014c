package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"raftboard/client/localcluster"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/internal/platform"
	"raftboard/transport"
)

// When the faults come. They overlap, so that a small set is enough for all of them.
const (
	faultsBegin  = 1500 * time.Millisecond
	restartAfter = 3 * time.Second
	faultWithin  = 45 * time.Second // for any single step of a fault
)

// workerProc is a worker process and its log.
type workerProc struct {
	*localcluster.Process
	acks string
	read int64 // how far next has read the log
}

func (d *demo) startWorkers(ctx context.Context) error {
	for range d.o.Workers {
		if _, err := d.startWorker(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startWorker starts one more worker, which is connected to the node whose turn it is.
func (d *demo) startWorker(ctx context.Context) (*workerProc, error) {
	i := len(d.workers)
	name := fmt.Sprintf("worker-%d", i+1)
	w := &workerProc{acks: filepath.Join(d.home, name+".acks")}
	args := []string{"demo-worker", "--endpoints", strings.Join(d.cluster.Endpoints(i), ","), "--as", name, "--dir", d.input,
		"--acks", w.acks,
		"--pace", d.pace.String(), "--at-once", strconv.Itoa(d.atOnce)}
	if d.o.TLS {
		args = append(args, "--cacert", d.cluster.CACert)
	}
	if d.o.Auth == transport.AuthToken {
		token, err := d.cluster.TokenFile(ctx, name)
		if err != nil {
			return nil, err
		}
		args = append(args, "--token-file", token)
	}
	if d.o.Inject == "loss" && i == 0 {
		args = append(args, "--lie")
	}
	p, err := localcluster.Spawn(d.o.Binary, d.home, name, args...)
	if err != nil {
		return nil, err
	}
	w.Process = p
	d.workers = append(d.workers, w)
	return w, nil
}

// tail gives the lines the worker has logged since the last call.
func (w *workerProc) tail() ([]Ack, error) {
	f, err := os.Open(w.acks)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if _, err := f.Seek(w.read, io.SeekStart); err != nil {
		return nil, err
	}
	acks, whole, err := parseAcks(f)
	w.read += whole
	return acks, err
}

// awaitLine waits for a line of the worker's log.
func (d *demo) awaitLine(ctx context.Context, w *workerProc, kind, key string) (Ack, error) {
	var found *Ack
	var failed error
	err := d.cluster.Await(ctx, faultWithin, w.Name+" logged no line "+kind, func() bool {
		acks, err := w.tail()
		for _, a := range acks {
			if a.Kind == kind && (key == "" || a.Key == key) && found == nil {
				found = &a
			}
		}
		failed = err
		return found != nil || err != nil
	})
	if err = errors.Join(err, failed); err != nil {
		return Ack{}, fmt.Errorf("%w: %s", err, w.LastWords())
	}
	return *found, nil
}

// faults kills the leader and brings it back, kills a worker, and pauses another past its lease.
func (d *demo) faults(ctx context.Context) error {
	if err := concurrent.Sleep(ctx, faultsBegin); err != nil {
		return err
	}
	victim, err := d.cluster.KillLeader(ctx)
	if err != nil {
		return err
	}
	back := time.Now().Add(restartAfter)
	killed, paused := d.workers[len(d.workers)-1], d.workers[len(d.workers)-2]
	lost, err := d.hold(ctx, killed)
	if err != nil {
		return err
	}
	killed.Kill()
	d.o.Say(killed.Name, fmt.Sprintf("killed while it held %s, generation %d", lost.Key, lost.Generation))
	late, err := d.hold(ctx, paused)
	if err != nil {
		return err
	}
	if err := paused.Signal(platform.SIGSTOP); err != nil {
		return err
	}
	d.o.Say(paused.Name, fmt.Sprintf("paused while it held %s, generation %d", late.Key, late.Generation))
	if err := concurrent.Sleep(ctx, time.Until(back)); err != nil {
		return err
	}
	if err := d.cluster.Restart(victim); err != nil {
		return err
	}
	for _, a := range []Ack{lost, late} {
		if err := d.awaitExpiry(ctx, a); err != nil {
			return err
		}
	}
	if err := d.resume(ctx, paused, late); err != nil {
		return err
	}
	return d.cluster.AwaitBack(ctx, victim)
}

// hold makes a worker stay on its next item, and waits until it does.
func (d *demo) hold(ctx context.Context, w *workerProc) (Ack, error) {
	if _, err := w.tail(); err != nil {
		return Ack{}, err
	}
	if _, err := io.WriteString(w.Stdin, "hold\n"); err != nil {
		return Ack{}, fmt.Errorf("%s: %w: %s", w.Name, err, w.LastWords())
	}
	if err := d.poster.one(ctx); err != nil {
		return Ack{}, err
	}
	return d.awaitLine(ctx, w, Holding, "")
}

// awaitExpiry waits until the grant a worker logged is not live any more.
func (d *demo) awaitExpiry(ctx context.Context, a Ack) error {
	return d.cluster.Await(ctx, faultWithin, "the lease of "+a.Key+" did not end", func() bool {
		l, err := d.leaseOf(ctx, a.Key)
		return err == nil && (l.GetState() != boardpb.LeaseState_LEASE_STATE_HELD || l.GetGeneration() != a.Generation)
	})
}

// resume lets the paused worker go on and waits until its late write was refused.
func (d *demo) resume(ctx context.Context, w *workerProc, late Ack) error {
	if err := w.Signal(platform.SIGCONT); err != nil {
		return err
	}
	d.o.Say(w.Name, "goes on, after its lease ended")
	refused, err := d.awaitLine(ctx, w, Refused, late.Key)
	if err != nil {
		return err
	}
	d.o.Say(w.Name, fmt.Sprintf("late write of %s under generation %d refused: %s", late.Key, late.Generation, refused.Code))
	return nil
}
