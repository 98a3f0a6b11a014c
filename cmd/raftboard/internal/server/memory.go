package server

import (
	"os"
	"runtime/debug"
	"strconv"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/internal/platform"
	"raftboard/internal/units"
	"raftboard/transport"
)

// largePagesFrom is the least memory at which a node asks for large pages. They are not given back in
// parts, so a smaller node could hold more than its limit.
const largePagesFrom = 4 << 30

// leastMemory is the lowest --memory. A lower value means that the user forgot the unit, and it would shrink the whole cluster's budget
// to nothing.
const leastMemory = 64 << 20

// mebibytes is a flag that counts MiB, and also takes a size with its unit.
type mebibytes uint64

func (m *mebibytes) Type() string   { return "size" }
func (m *mebibytes) String() string { return strconv.FormatUint(uint64(*m), 10) }

func (m *mebibytes) Set(text string) error {
	n, err := strconv.ParseUint(text, 0, 64)
	if err != nil {
		var bytes uint64
		bytes, err = units.ParseSize(text)
		n = bytes>>20 + min(bytes%(1<<20), 1) // round up to whole MiB
	}
	*m = mebibytes(n)
	return err
}

func declareMemory(fs *pflag.FlagSet, cfg *transport.Config) {
	fs.Var((*units.Bytes)(&cfg.Memory), "memory", "the memory that this node may use, such as 8GiB (default: the machine's, or its cgroup's limit)")
}

// fitToMemory finds out how much memory the node has, unless --memory says so, and makes the garbage collector
// keep below that. Without a limit the heap would grow to twice the state between two collections.
// starting tells whether the node is still loading its state or replaying its log.
func fitToMemory(cfg *transport.Config, starting func() bool) error {
	if cfg.Memory > 0 && cfg.Memory < leastMemory {
		return exitcode.Usagef("give the size with its unit, as in --memory 8GiB",
			"--memory is %s, and a node needs at least %s", units.Size(cfg.Memory), units.Size(leastMemory))
	}
	if cfg.Memory == 0 {
		var err error
		if cfg.Memory, err = platform.Memory(); err != nil {
			cfg.Logger.Warn("the memory of this machine is not known, so the cluster's memory budget does not follow it",
				"error", err, "hint", "give it with --memory")
			return nil
		}
	}
	if cfg.Memory >= largePagesFrom {
		heap := largePages()        // asks the kernel for large pages where the heap will grow
		go prefault(heap, starting) // gets those pages ready ahead of their use
	}
	limitHeap(cfg.Memory)
	return nil
}

// limitHeap keeps the Go runtime below four fifths of the memory, unless the user has set GOMEMLIMIT.
func limitHeap(memory uint64) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(min(memory, 1<<62) / 5 * 4)) // the rest is for the program's code and the kernel's buffers
	}
}
