package attachfile

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"os"
	"slices"
	"sync"

	"raftboard/internal/platform"
)

const (
	maxBytes  = 10 << 30
	maxFiles  = 256 // each takes a descriptor
	diskShare = 4   // the cache takes at most 1/diskShare of the space that would be free without it
)

// Cache keeps downloaded files by their SHA-256, and drops the least recently used when it is full.
// The zero value is ready for use, and a nil Cache keeps nothing.
type Cache struct {
	mu      sync.Mutex
	entries []*entry // the one that was used last is at the end
}

type entry struct {
	sha256 string
	size   uint64
	users  int           // guarded by Cache.mu
	turn   chan struct{} // a lock on file; it is a channel, so that a context can end the wait for it
	file   *os.File      // nil until a download has succeeded
}

// Fill writes the content with this hash to the empty file out, which must be readable too. If the cache lacks it, Fill calls
// download, which must write to out and check the hash. Callers that want the same content meanwhile wait for it.
func (c *Cache) Fill(ctx context.Context, out *os.File, sha256 string, size uint64, download func() error) error {
	e := c.use(sha256, size)
	if e == nil {
		return download()
	}
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		e.users--
	}()
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if e.file != nil {
		return copyAll(out, e.file)
	}
	err := download()
	if err == nil {
		e.file = namelessCopy(out)
	}
	return err
}

// use finds or makes the entry of a content. It returns nil if there is no room.
func (c *Cache) use(sha256 string, size uint64) *entry {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &entry{sha256: sha256, size: size, turn: make(chan struct{}, 1)}
	if i := slices.IndexFunc(c.entries, func(e *entry) bool { return e.sha256 == sha256 }); i >= 0 {
		e = c.entries[i]
		c.entries = slices.Delete(c.entries, i, i+1)
	} else if !c.makeRoom(size) {
		return nil
	}
	e.users++
	c.entries = append(c.entries, e)
	return e
}

func (c *Cache) makeRoom(size uint64) bool {
	used, limit := uint64(0), uint64(maxBytes)
	for _, e := range c.entries {
		used += e.size
	}
	if free, err := platform.DiskFree(os.TempDir()); err == nil {
		limit = min(limit, (free+used)/diskShare)
	}
	for used+size > limit || len(c.entries) >= maxFiles {
		idle := c.idle()
		if size > limit || len(idle) == 0 {
			return false
		}
		victim := idle[0]
		// Only the number of files is at its limit. The smallest file of the older half is dropped, so that many small files do
		// not push out a large one.
		if used+size <= limit {
			victim = slices.MinFunc(idle[:(len(idle)+1)/2], func(a, b *entry) int { return cmp.Compare(a.size, b.size) })
		}
		used -= victim.size
		c.drop(victim)
	}
	return true
}

func (c *Cache) idle() []*entry {
	return slices.DeleteFunc(slices.Clone(c.entries), func(e *entry) bool { return e.users > 0 })
}

func (c *Cache) drop(e *entry) {
	_ = e.file.Close() // it may be nil
	c.entries = slices.DeleteFunc(c.entries, func(other *entry) bool { return other == e })
}

// Clear frees the disk of all files that are not being copied.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.idle() {
		c.drop(e)
	}
}

// namelessCopy copies a file to one that is open but already removed, so that its space is freed when the process ends. It returns
// nil if that fails, which only costs another download.
func namelessCopy(from *os.File) *os.File {
	temp, err := os.OpenRoot(os.TempDir()) // on Windows, only a file that a Root has opened can be removed while it is open
	if err != nil {
		return nil
	}
	defer func() { _ = temp.Close() }()
	name := "raftboard-cache-" + rand.Text()
	file, err := temp.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil || temp.Remove(name) != nil || copyAll(file, from) != nil {
		_ = file.Close()
		return nil
	}
	return file
}

// copyAll shares the blocks where the file system can.
func copyAll(to, from *os.File) error {
	_, err := from.Seek(0, io.SeekStart)
	if err == nil {
		_, err = io.Copy(to, from)
	}
	return err
}
