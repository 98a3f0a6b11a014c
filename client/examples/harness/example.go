package harness

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"raftboard/client"
)

// Example is a program of several members.
type Example struct {
	Name string
	// Member is one member: it returns when its work is done. The arguments are those of Host.Start.
	Member func(ctx context.Context, board *client.Board, args []string) error
	// Host prepares the board, starts members, breaks things, and judges the result.
	Host func(ctx context.Context, h *Host) (Verdict, error)
	// OnlyWorkers says that the members share a queue and nothing else. They work on no files, and the
	// closing note does not say who read whom.
	OnlyWorkers bool
	// Dir is the default of --dir, if that is not the working directory.
	Dir string
}

// Verdict is whether the members came to the right result, and a line that says so.
type Verdict struct {
	Right bool
	Text  string
}

// asMember is the first argument of the processes that are members.
const asMember = "member"

// Main runs an example, or one of its members, and ends the process: with 0 if the result was right.
func Main(e Example) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var right bool
	var err error
	if len(os.Args) > 1 && os.Args[1] == asMember {
		right, err = true, e.member(ctx, os.Args[2:])
	} else {
		right, err = e.host(ctx, os.Args[1:])
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, e.Name+":", err)
	}
	if err != nil || !right {
		os.Exit(1)
	}
}

// member is the process of one. It ends when its standard input closes, so with the host.
func (e Example) member(ctx context.Context, args []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // ends with the host's end of the pipe
		defer cancel()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()
	fs := flag.NewFlagSet(asMember, flag.ContinueOnError)
	endpoints, board, as := fs.String("endpoints", "", "of the nodes"), fs.String("board", "", "to work on"), fs.String("as", "", "who it is")
	if err := fs.Parse(args); err != nil {
		return err
	}
	c, err := dial(strings.Split(*endpoints, ","), *as)
	if err != nil {
		return err
	}
	defer c.Close()
	return e.Member(ctx, c.Board(*board), fs.Args())
}

// dial makes a client whose calls sit out an election, also on a busy machine.
func dial(endpoints []string, as string) (*client.Client, error) {
	return client.Dial(client.Config{Endpoints: endpoints, As: as, Timeout: time.Minute, NoLeader: 30 * time.Second})
}

// host runs the example from beginning to end. Whatever it started has ended when it returns.
func (e Example) host(ctx context.Context, args []string) (right bool, err error) {
	fs := flag.NewFlagSet(e.Name, flag.ExitOnError)
	endpoints := fs.String("endpoints", "", "run on this cluster, `host:port,…`, and kill no node (default: three nodes of its own)")
	binary := fs.String("raftboard", "", "the `binary` of the nodes and commands (default: it is built)")
	dir := new(cmp.Or(e.Dir, "."))
	if !e.OnlyWorkers {
		fs.StringVar(dir, "dir", *dir, "the files that the members work on are below this `directory`")
	}
	_ = fs.Parse(args) // an error ends the process
	if fs.NArg() > 0 {
		fs.Usage()
		return false, fmt.Errorf("%q is not a flag: use one of those above", fs.Arg(0))
	}
	h := &Host{name: e.Name, binary: *binary, onlyWorkers: e.OnlyWorkers, members: map[string]*child{}}
	if h.Dir, err = filepath.Abs(*dir); err != nil {
		return false, err
	}
	if _, err := os.ReadDir(h.Dir); err != nil {
		return false, fmt.Errorf("--dir: %w", err)
	}
	if filepath.Base(h.binary) != h.binary && h.binary != "" { // nodes and commands run in another directory
		if h.binary, err = filepath.Abs(h.binary); err != nil {
			return false, err
		}
	}
	if h.home, err = os.MkdirTemp("", "raftboard-"+e.Name+"-"); err != nil {
		return false, err
	}
	defer func() {
		h.close()
		if err := os.RemoveAll(h.home); err != nil { // Windows may hold on to a program that has just ended
			h.Say(itself, fmt.Sprintf("leaves %s for you to delete: %v", h.home, err))
		}
	}()
	if *endpoints != "" {
		h.endpoints = strings.Split(*endpoints, ",")
		h.client, err = dial(h.endpoints, itself)
	} else {
		err = h.startNodes(ctx)
	}
	if err != nil {
		return false, err
	}
	ctx, h.fail = context.WithCancelCause(ctx)
	defer h.fail(nil)
	if err := h.open(ctx); err != nil {
		return false, err
	}
	verdict, err := e.Host(ctx, h)
	if cause := context.Cause(ctx); cause != nil { // why everything else failed
		err = cause
	}
	if err != nil {
		return false, err
	}
	return verdict.Right, h.note(ctx, verdict)
}

// build makes the raftboard binary, unless there is one.
func (h *Host) build(ctx context.Context) error {
	if h.binary != "" {
		return nil
	}
	h.Say(itself, "builds raftboard")
	to := h.Path("raftboard")
	if runtime.GOOS == "windows" {
		to += ".exe"
	}
	out, err := exec.CommandContext(ctx, "go", "build", "-o", to, "raftboard/cmd/raftboard").CombinedOutput()
	if err != nil {
		return fmt.Errorf("building raftboard: %w: %s (run this within its repository, or name a binary with --raftboard)", err, out)
	}
	h.binary = to
	return nil
}
