package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestOnlyLeaderWaitExtendsTheWaitForALeader(t *testing.T) {
	for args, want := range map[string][2]time.Duration{
		"":                 {4 * time.Second, 10 * time.Second},
		"--timeout 1s":     {time.Second, time.Second},
		"--timeout 1m":     {4 * time.Second, time.Minute},
		"--leader-wait 1s": {time.Second, 10 * time.Second},
		"--leader-wait 1m": {time.Minute, time.Minute},
	} {
		remote, flags := Remote{g: &Globals{}, console: &Console{}}, pflag.NewFlagSet("", pflag.ContinueOnError)
		remote.g.Declare(flags)
		if err := flags.Parse(strings.Fields("--as ann --profile none " + args)); err != nil {
			t.Fatal(err)
		}
		if cfg, err := remote.ClientConfig(); err != nil || cfg.NoLeader != want[0] || cfg.Timeout != want[1] {
			t.Errorf("%q: waits %v of %v, want %v; error %v", args, cfg.NoLeader, cfg.Timeout, want, err)
		}
	}
}
