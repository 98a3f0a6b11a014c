package main

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// longDuration is a flag for a duration that is not negative and may start with days, as in 1d12h.
type longDuration time.Duration

func (d *longDuration) Type() string { return "duration" }

func (d *longDuration) String() string {
	if *d == 0 {
		return ""
	}
	return time.Duration(*d).String()
}

func (d *longDuration) Set(text string) error {
	if before, rest, found := strings.Cut(text, "d"); found {
		if days, err := strconv.ParseFloat(before, 64); err == nil {
			text = strconv.FormatFloat(24*days, 'f', -1, 64) + "h" + rest
		}
	}
	parsed, err := time.ParseDuration(text)
	if err != nil || parsed < 0 {
		return errors.New("write a duration such as 90s, 15m, 12h or 7d")
	}
	*d = longDuration(parsed)
	return nil
}
