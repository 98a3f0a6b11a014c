package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Command prepares a raftboard command on the example's board.
func (h *Host) Command(ctx context.Context, args ...string) (*exec.Cmd, error) {
	if err := h.build(ctx); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, h.binary, args...)
	// In tests, h.binary is the test binary. That acts as the command line when it is started under this name.
	cmd.Args[0] = "raftboard"
	cmd.Dir = h.home
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "RAFTBOARD_") }),
		"RAFTBOARD_ENDPOINTS="+strings.Join(h.endpoints, ","), "RAFTBOARD_BOARD="+h.Board.Name(), "RAFTBOARD_AS="+itself, "RAFTBOARD_TIMEOUT=1m",
		"RAFTBOARD_PROFILE=none")
	return cmd, nil
}

// Run runs one raftboard command on the example's board. It prints the command as you would type it, and then its output.
func (h *Host) Run(ctx context.Context, args ...string) error {
	cmd, err := h.Command(ctx, args...)
	if err != nil {
		return err
	}
	line := "raftboard"
	for _, arg := range args {
		if strings.ContainsAny(arg, ` *{}"'`) {
			arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
		line += " " + arg
	}
	fmt.Println("$", line)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", line, err)
	}
	return nil
}
