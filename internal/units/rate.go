package units

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// ParseRate reads a limit on how many items may start in a period, such as 100/m, 3/hour or 5/10s. "0" and "none" mean no limit,
// and so does a count of 0; both results are then 0. The time is a whole number of milliseconds, up to 366 days.
func ParseRate(text string) (count uint32, per time.Duration, err error) {
	number, window, found := strings.Cut(strings.TrimSpace(text), "/")
	if !found && (number == "0" || strings.EqualFold(number, "none")) {
		return 0, 0, nil
	}
	n, err := strconv.ParseUint(strings.TrimSpace(number), 10, 32)
	per, known := parseWindow(window)
	switch {
	case err != nil || !known:
		return 0, 0, fmt.Errorf("%q is not a rate such as 100/m or 5/10s: give a whole number, a slash, and s, m, h, d or a duration, as in 1/2s for half an item a second; none means no limit", text)
	case per < time.Millisecond || per > 366*day || per%time.Millisecond != 0:
		return 0, 0, fmt.Errorf("the time of the rate %q must be a whole number of milliseconds, from 1ms to 366d", text)
	case n == 0:
		return 0, 0, nil
	}
	return uint32(n), per, nil
}

// parseWindow reads what follows the slash of a rate. It takes no capital M, which can mean a month.
func parseWindow(text string) (time.Duration, bool) {
	text = strings.TrimSpace(text)
	unit := strings.TrimLeft(text, "0123456789.")
	number := text[:len(text)-len(unit)]
	switch unit = strings.TrimSpace(unit); strings.ToLower(unit) {
	case "sec", "secs", "second", "seconds", "min", "mins", "minute", "minutes", "hr", "hrs", "hour", "hours", "day", "days":
		unit = strings.ToLower(unit[:1])
	}
	if number == "" {
		number = "1"
	}
	per, err := ParseDuration(number + unit)
	return per, err == nil && unit != ""
}

// FormatRate shows a rate as ParseRate reads it: "100/m", "5/10s", or "none" for the count 0.
func FormatRate(count uint32, per time.Duration) string {
	if count == 0 {
		return "none"
	}
	// Find the largest unit that divides the period.
	size, name := time.Millisecond, "ms"
	for i, larger := range []time.Duration{time.Second, time.Minute, time.Hour, day} {
		if per%larger == 0 {
			size, name = larger, "smhd"[i:i+1]
		}
	}
	if per == size {
		return fmt.Sprintf("%d/%s", count, name)
	}
	return fmt.Sprintf("%d/%d%s", count, per/size, name)
}
