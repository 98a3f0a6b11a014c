package schedule

import (
	"math"
	"math/bits"
	"time"

	cron "github.com/netresearch/go-cron"
)

const (
	never = math.MaxInt64

	hourMs = 3_600_000
	dayMs  = 24 * hourMs

	allHours, allMinutes = 1<<24 - 1, 1<<60 - 1
)

// times are the due times of a schedule, in milliseconds since 1970.
type times interface {
	next(after int64) int64                                    // or never
	between(after, through int64) (count uint64, newest int64) // newest means nothing if there is none
	offsetSeconds(at int64) int64                              // from UTC
}

// interval is due at its multiples.
type interval int64

func (i interval) next(after int64) int64  { return (after/int64(i) + 1) * int64(i) }
func (interval) offsetSeconds(int64) int64 { return 0 }

func (i interval) between(after, through int64) (uint64, int64) {
	ms := int64(i)
	return uint64(max(0, through/ms-after/ms)), through / ms * ms
}

// A calendar is due when the clocks of a zone show a time that a cron expression matches. A reading is what those clocks show,
// counted in milliseconds as if it were UTC. The cron library gets only readings, because in a zone it would return 02:30 twice
// on the day when the clocks go back.
type calendar struct {
	spec *cron.SpecSchedule
	zone *time.Location
}

// nextReading returns the first matching reading that is later than after, or never. It searches four years at a time, because the
// library looks only five years ahead, and a fifth Monday in February can be 40 years away.
func nextReading(spec *cron.SpecSchedule, after int64) int64 {
	for step := range int64(11) {
		if t := spec.Next(time.UnixMilli(after + step*4*365*dayMs).UTC()); !t.IsZero() {
			return t.UnixMilli()
		}
	}
	return never
}

func (c calendar) offsetSeconds(at int64) int64 {
	_, offset := time.UnixMilli(at).In(c.zone).Zone()
	return int64(offset)
}

func (c calendar) offsetMs(at int64) int64 { return c.offsetSeconds(at) * 1000 }

// period is a stretch around a time in which the clocks do not change. The end lies outside it.
func (c calendar) period(at int64) (start, end int64) {
	from, to := time.UnixMilli(at).In(c.zone).ZoneBounds()
	switch {
	case to.IsZero():
		return from.UnixMilli(), never
	case to.UnixMilli() <= at: // Go ends the last period of a leap year one day early
		return from.UnixMilli(), to.UnixMilli() + dayMs
	}
	return from.UnixMilli(), to.UnixMilli()
}

// next returns the first due time that is later than after. When the clocks go back, a reading that comes twice is due only the
// first time. When they go forward, a skipped reading is due at the moment of the change. But an expression that matches every
// hour just follows the clocks, or it would rest for an hour each autumn.
func (c calendar) next(after int64) int64 {
	hourly := c.spec.Hour&allHours == allHours
	start, end := c.period(after)
	offset := c.offsetMs(after)
	shown := after + offset
	if !hourly {
		// If the clocks have just gone back, start after the last reading that they showed before the change.
		shown = max(shown, start-1+c.offsetMs(start-1))
	}
	for reading := nextReading(c.spec, shown); reading != never; {
		if reading-offset < end {
			return max(reading-offset, start)
		}
		// The reading lies beyond this period, so go on with the next period and its offset.
		start, offset = end, c.offsetMs(end)
		_, end = c.period(start)
		if hourly {
			reading = nextReading(c.spec, start-1+offset)
		}
	}
	return never
}

// between counts whole days and hours at once, since a year has half a million minutes. It moves after forward to the last due
// time that it has counted.
func (c calendar) between(after, through int64) (count uint64, newest int64) {
	hours, minutes := c.spec.Hour&allHours, c.spec.Minute&allMinutes // one bit for each hour or minute that matches
	perHour := uint64(bits.OnesCount64(minutes))
	perDay := perHour * uint64(bits.OnesCount64(hours))
	lastInHourMs := int64(bits.Len64(minutes)-1) * 60_000 // from the start of an hour to its last due time
	lastInDayMs := int64(bits.Len64(hours)-1)*hourMs + lastInHourMs
	for t := c.next(after); t <= through; t = c.next(after) {
		start, end := c.period(t)
		// whole returns the start of the day or hour of t, and whether all of that day or hour can be counted at once. For that, it
		// must lie between after and through, and within the period, more than three hours past the last change of the clocks.
		whole := func(unit int64) (int64, bool) {
			begins := t - (t+c.offsetMs(t))%unit
			return begins, begins > max(after, start+3*hourMs) && begins+unit <= min(through, end)
		}
		if day, ok := whole(dayMs); ok {
			count += perDay
			after = day + lastInDayMs
		} else if hour, ok := whole(hourMs); ok {
			count += perHour
			after = hour + lastInHourMs
		} else {
			count++
			after = t
		}
	}
	return count, after
}
