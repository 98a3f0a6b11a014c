package triggerinfo

import "fmt"

// DueText formats Unix milliseconds as RFC 3339, at an offset from UTC. It does its own arithmetic, because the text goes into the
// replicated state, and the state machine may not import package time.
func DueText(ms int64, offsetSeconds int64) string {
	const day = 86_400             // in seconds
	const daysBefore1970 = 719_468 // counted from 1 March of the year 0
	offset := offsetSeconds / 60   // in whole minutes
	// s is the local time in seconds since 1 March of the year 0.
	s := ms/1000 + offset*60 + daysBefore1970*day
	text := fmt.Sprintf("%sT%02d:%02d:%02d", date(s/day), s%day/3600, s/60%60, s%60)
	switch {
	case offset > 0:
		return fmt.Sprintf("%s+%02d:%02d", text, offset/60, offset%60)
	case offset < 0:
		return fmt.Sprintf("%s-%02d:%02d", text, -offset/60, -offset%60)
	}
	return text + "Z"
}

// date formats the day that is so many days after 1 March of the year 0. It counts in eras of 400 years, and in years that begin
// in March, so that a leap day is the last of its year.
func date(days int64) string {
	era, dayOfEra := days/146_097, days%146_097
	// Without the leap days, which follow cycles of 4, 100 and 400 years, each year has 365 days.
	year := (dayOfEra - dayOfEra/1460 + dayOfEra/36_524 - dayOfEra/146_096) / 365
	dayOfYear := dayOfEra - (365*year + year/4 - year/100)
	month := (5*dayOfYear + 2) / 153 // 0 is March; from there on, each five months have 153 days
	dayOfMonth := dayOfYear - (153*month+2)/5 + 1
	calendarMonth := (month+2)%12 + 1
	calendarYear := era*400 + year + month/10 // January and February are in the next calendar year
	return fmt.Sprintf("%04d-%02d-%02d", calendarYear, calendarMonth, dayOfMonth)
}
