package cli

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/internal/units"
)

// roundUpDurations turns a duration flag below one millisecond into one millisecond, keeping its sign.
// The protocol counts milliseconds, and it would read 0 as "not given": a default, or no limit at all.
func roundUpDurations(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		if d, _ := flags.GetDuration(f.Name); d != 0 && d.Abs() < time.Millisecond {
			err = errors.Join(err, f.Value.Set((d / d.Abs() * time.Millisecond).String()))
		}
	})
	return err
}

// AllowDays lets every duration flag of a command, and of those below it, start with days, as in 1d12h.
// It also lets every --wait be forever.
func AllowDays(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		if _, wrapped := f.Value.(withDays); !wrapped && f.Value.Type() == "duration" {
			if f.Name == "wait" {
				f.Value = orForever{f.Value}
			}
			f.Value = withDays{f.Value}
		}
	}
	cmd.PersistentFlags().VisitAll(wrap)
	cmd.Flags().VisitAll(wrap)
	for _, below := range cmd.Commands() {
		AllowDays(below)
	}
}

type withDays struct{ pflag.Value }

func (v withDays) Set(text string) error {
	if d, err := units.ParseDuration(text); err == nil && strings.Contains(text, "d") {
		text = d.String()
	}
	return v.Value.Set(text)
}

// DelayVar declares a duration flag that also takes a value of HTTP's header Retry-After.
func DelayVar(flags *pflag.FlagSet, d *time.Duration, name, usage string) {
	flags.DurationVar(d, name, 0, usage)
	flags.Lookup(name).Value = delay{flags.Lookup(name).Value}
}

type delay struct{ pflag.Value }

func (v delay) Set(text string) error {
	d, err := units.ParseDelay(text)
	return errors.Join(err, v.Value.Set(d.String()))
}

// GivenMs returns a duration flag in milliseconds, or nil if it was not given. An explicit 0 is passed on, for the board to accept or
// refuse.
func GivenMs(flags *pflag.FlagSet, name string) *int64 {
	d, err := flags.GetDuration(name)
	if err != nil || !flags.Changed(name) {
		return nil
	}
	return new(d.Milliseconds())
}

// SameSignal is the time within which a second signal counts as the same one. The program timeout sends its signal
// twice: to the process and to its group.
const SameSignal = 200 * time.Millisecond

const day = 24 * time.Hour

// LongDuration is a flag for a duration that is not negative and may start with days, as in 1d12h.
type LongDuration time.Duration

func (d *LongDuration) Type() string { return "duration" }

func (d *LongDuration) String() string {
	if *d == 0 {
		return ""
	}
	return time.Duration(*d).String()
}

func (d *LongDuration) Set(text string) error {
	parsed, err := units.ParseDuration(text)
	if err != nil || parsed < 0 {
		return errors.New("write a duration such as 90s, 15m, 12h or 7d")
	}
	*d = LongDuration(parsed)
	return nil
}
