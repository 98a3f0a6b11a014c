package main

import (
	"errors"
	"time"

	"github.com/spf13/pflag"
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

// givenMs is a duration flag in milliseconds, or nil if it was not given. The board judges a given 0.
func givenMs(flags *pflag.FlagSet, name string) *int64 {
	d, err := flags.GetDuration(name)
	if err != nil || !flags.Changed(name) {
		return nil
	}
	return new(d.Milliseconds())
}
