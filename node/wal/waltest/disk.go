package waltest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"raftboard/node/wal"
)

const sector = 512

// Disk is one directory. Safe for several goroutines.
type Disk struct {
	mu    sync.Mutex
	names map[string]*file // as processes see them
	kept  map[string]*file // as they are after a loss of power
}

// file is the content under a name, which may be removed and still open.
type file struct {
	now, kept []byte
	dirty     map[int]bool // sectors that the next sync writes
}

func (f *file) write(b []byte, at int) {
	if len(b) == 0 {
		return
	}
	if end := at + len(b); end > len(f.now) {
		f.now = append(f.now, make([]byte, end-len(f.now))...)
	}
	copy(f.now[at:], b)
	for s := at / sector; s <= (at+len(b)-1)/sector; s++ {
		f.dirty[s] = true
	}
}

// sync makes durable what was written since the last one. One that fails takes it for written.
func (f *file) sync(works bool) {
	for s := range f.dirty {
		if works {
			f.keep(s)
		}
	}
	clear(f.dirty)
}

func (f *file) keep(s int) {
	from, to := s*sector, min(s*sector+sector, len(f.now))
	if to > len(f.kept) {
		f.kept = append(f.kept, make([]byte, to-len(f.kept))...)
	}
	copy(f.kept[from:to], f.now[from:to])
}

// New makes an empty disk.
func New() *Disk { return &Disk{names: map[string]*file{}, kept: map[string]*file{}} }

// Fault is what happens at a call that changes something; the zero Fault never does.
type Fault struct {
	Call  int   // the first is 1
	Err   error // is the answer; nil: the process dies, with a part of a write done
	Stays bool  // the calls after it get the same answer
	Dice  *rand.Rand
}

// Process is one life on a disk. It implements wal.Files.
type Process struct {
	disk  *Disk
	fault Fault
	calls int
	dead  bool
}

var (
	_ wal.Files = (*Process)(nil)
	_ wal.File  = (*handle)(nil)

	errDead = errors.New("this process is dead")
)

// Start begins a life.
func (d *Disk) Start() *Process { return &Process{disk: d} }

// Arm sets what happens at a call, counted from now on.
func (p *Process) Arm(f Fault) {
	p.disk.mu.Lock()
	defer p.disk.mu.Unlock()
	p.fault, p.calls = f, 0
}

// Kill ends a life; what it wrote stays in memory.
func (p *Process) Kill() {
	p.disk.mu.Lock()
	defer p.disk.mu.Unlock()
	p.dead = true
}

// Calls is how many calls since then were to change something, and whether the fault came.
func (p *Process) Calls() (n int, struck bool) {
	p.disk.mu.Lock()
	defer p.disk.mu.Unlock()
	return p.calls, p.fault.Call > 0 && p.calls >= p.fault.Call
}

// PowerLoss leaves what was synced, and of the rest what the dice say. No process may be alive.
func (d *Disk) PowerLoss(dice *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	left := map[string]*file{}
	for _, name := range slices.Sorted(maps.Keys(d.kept)) {
		if d.names[name] == d.kept[name] || dice.IntN(2) == 0 {
			left[name] = d.kept[name]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.names)) {
		if left[name] == nil && (d.names[name] == d.kept[name] || dice.IntN(2) == 0) {
			left[name] = d.names[name]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(left)) {
		left[name].lose(dice)
	}
	d.names, d.kept = left, maps.Clone(left)
}

// AfterPowerLoss is another disk with what a power loss would leave of this one now.
func (d *Disk) AfterPowerLoss(dice *rand.Rand) *Disk {
	d.mu.Lock()
	c, copies := New(), map[*file]*file{}
	copyAll := func(from, to map[string]*file) {
		for name, f := range from {
			if copies[f] == nil {
				copies[f] = &file{now: bytes.Clone(f.now), kept: bytes.Clone(f.kept), dirty: maps.Clone(f.dirty)}
			}
			to[name] = copies[f]
		}
	}
	copyAll(d.names, c.names)
	copyAll(d.kept, c.kept)
	d.mu.Unlock()
	c.PowerLoss(dice)
	return c
}

// Holds tells whether a text is in a file, or may be in one after a power loss.
func (d *Disk) Holds(text string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := slices.AppendSeq(slices.Collect(maps.Values(d.names)), maps.Values(d.kept))
	return slices.ContainsFunc(files, func(f *file) bool {
		return bytes.Contains(f.now, []byte(text)) || bytes.Contains(f.kept, []byte(text))
	})
}

// lose mixes what was synced with what was not, sector by sector.
func (f *file) lose(dice *rand.Rand) {
	way := dice.IntN(4) // all that was written, nothing of it, or some
	for _, s := range slices.Sorted(maps.Keys(f.dirty)) {
		if way == 0 || way > 1 && dice.IntN(2) == 0 {
			f.keep(s)
		}
	}
	f.now = bytes.Clone(f.kept)
	clear(f.dirty)
}

// Bytes is the content of a file, to be damaged between two lives.
func (d *Disk) Bytes(name string) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.names[name].now
}

// Copy is another disk with what processes see on this one, all of it synced.
func (d *Disk) Copy() *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := New()
	for name, f := range d.names {
		c.names[name] = &file{now: bytes.Clone(f.now), kept: bytes.Clone(f.now), dirty: map[int]bool{}}
	}
	c.kept = maps.Clone(c.names)
	return c
}

// Cut makes a file shorter.
func (d *Disk) Cut(name string, size int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f := d.names[name]
	f.now, f.kept = f.now[:size], f.kept[:min(size, len(f.kept))]
}

// change does one call that changes something. half is what a process that dies in it still does.
func (p *Process) change(do func(), half func(*rand.Rand)) error {
	p.disk.mu.Lock()
	defer p.disk.mu.Unlock()
	if p.dead {
		return errDead
	}
	p.calls++
	switch {
	case p.calls != p.fault.Call && !(p.fault.Stays && p.calls > p.fault.Call):
		do()
	case p.fault.Err != nil:
		return p.fault.Err
	default:
		p.dead = true
		if half != nil {
			half(p.fault.Dice)
		}
		return errDead
	}
	return nil
}

func (p *Process) List() ([]string, error) {
	p.disk.mu.Lock()
	defer p.disk.mu.Unlock()
	return slices.Sorted(maps.Keys(p.disk.names)), nil
}

func (p *Process) Open(name string) (wal.File, error) {
	p.disk.mu.Lock()
	f := p.disk.names[name]
	p.disk.mu.Unlock()
	if f == nil {
		f = &file{dirty: map[int]bool{}}
		if err := p.change(func() { p.disk.names[name] = f }, nil); err != nil {
			return nil, err
		}
	}
	return &handle{p: p, f: f, name: name}, nil
}

func (p *Process) Remove(name string) error {
	return p.change(func() { delete(p.disk.names, name) }, nil)
}

func (p *Process) Sync() error {
	return p.change(func() { p.disk.kept = maps.Clone(p.disk.names) }, nil)
}

// handle is an open file.
type handle struct {
	p      *Process
	f      *file
	name   string
	closed bool
}

func (h *handle) ReadAt(b []byte, at int64) (int, error) {
	h.p.disk.mu.Lock()
	defer h.p.disk.mu.Unlock()
	if h.closed {
		return 0, fmt.Errorf("read %s: %w", h.name, fs.ErrClosed)
	}
	n := copy(b, h.f.now[min(at, int64(len(h.f.now))):])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (h *handle) WriteAt(b []byte, at int64) (int, error) {
	if h.closed {
		return 0, fmt.Errorf("write %s: %w", h.name, fs.ErrClosed)
	}
	err := h.p.change(func() { h.f.write(b, int(at)) }, func(dice *rand.Rand) { h.f.write(b[:dice.IntN(len(b)+1)], int(at)) })
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

// Sync that fails leaves what was written in memory, from where it never gets to the disk by itself.
func (h *handle) Sync() error {
	err := h.p.change(func() { h.f.sync(true) }, nil)
	if err != nil && !errors.Is(err, errDead) {
		h.p.disk.mu.Lock()
		defer h.p.disk.mu.Unlock()
		h.f.sync(false)
	}
	return err
}

func (h *handle) Size() (int64, error) {
	h.p.disk.mu.Lock()
	defer h.p.disk.mu.Unlock()
	return int64(len(h.f.now)), nil
}

func (h *handle) Close() error {
	h.p.disk.mu.Lock()
	defer h.p.disk.mu.Unlock()
	if h.closed {
		return fmt.Errorf("close %s: %w", h.name, fs.ErrClosed)
	}
	h.closed = true
	return nil
}
