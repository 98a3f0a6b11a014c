package schedule

import (
	"fmt"
	"strings"

	cron "github.com/netresearch/go-cron"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	// level6Crontab is what the leaders of release 0.6.0 can read.
	level6Crontab = cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.DowOrDom | cron.StepWildcard | cron.Extended
	// crontab is the dialect of Vixie cron, with L and # for days such as the last of a month. A step may pass the end of its range,
	// as in */24 for the hours.
	crontab = level6Crontab | cron.LenientSteps
)

// Check refuses a command that adds a schedule which some leader of a cluster at this feature level could not read. Otherwise it
// returns nil.
func Check(c *boardpb.Command, level uint32) *boardpb.Result {
	s := c.GetTriggerAdd().GetSchedule()
	if s.GetCron() == "" {
		return nil
	}
	if _, refusal := parse(s); refusal != nil {
		return refusal
	}
	if official := findZone(s.Tz).String(); s.Tz != "" && s.Tz != official {
		return refuseZone(s.Tz, "give "+official)
	}
	if spec, _ := parseExpression(level6Crontab, s.Cron); spec == nil && level < state.Level7 {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Field: "cron", Got: uint64(level), Limit: state.Level7,
			Message: fmt.Sprintf("cron: %+q has a step as long as its range, which needs feature level %d", s.Cron, state.Level7),
			Hint:    "write the range's first number instead, as in '0 0 * * *' for '0 */24 * * *', or run every node with the new binary and without --max-feature-level"}
	}
	return nil
}

func refuseZone(name, hint string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "tz", Message: fmt.Sprintf("tz: %+q is not a time zone", name), Hint: hint}
}

func parse(s *boardpb.Schedule) (times, *boardpb.Result) {
	if s.Cron == "" {
		return interval(s.EveryMs), nil
	}
	zone := findZone(s.Tz)
	if zone == nil {
		return nil, refuseZone(s.Tz, "give a name such as Europe/Oslo, America/New_York or UTC")
	}
	spec, why := parseExpression(crontab, s.Cron)
	if spec == nil {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "cron", Message: fmt.Sprintf("cron: %+q %s", s.Cron, why),
			Hint: "give the minute, hour, day, month and weekday: '0 22 * * *' is every day at 22:00, and '30 8 * * MON-FRI' is weekdays at 08:30"}
	}
	return calendar{spec, zone}, nil
}

func parseExpression(dialect cron.ParseOption, text string) (spec *cron.SpecSchedule, why string) {
	text = strings.TrimSpace(text)
	switch fields := len(strings.Fields(text)); {
	case strings.Contains(text, "TZ="):
		return nil, "names a time zone, which belongs in tz"
	case strings.HasPrefix(text, "@every"):
		return nil, "is an interval, which belongs in every"
	case text == "@reboot":
		return nil, "has no meaning for a cluster, whose nodes restart one by one"
	case fields != 5 && !strings.HasPrefix(text, "@"):
		return nil, fmt.Sprintf("must have 5 fields, and has %d", fields)
	}
	parsed, err := cron.MustNewParser(dialect).Parse("TZ=UTC " + spellOutLaterStars(text))
	if err != nil {
		cause, _, _ := strings.Cut(err.Error(), ": strconv.")
		return nil, "cannot be read: " + cause
	}
	spec, _ = parsed.(*cron.SpecSchedule)
	if spec == nil || nextReading(spec, 0) == never {
		return nil, "is never due"
	}
	return spec, ""
}

// spellOutLaterStars writes a star behind a comma, in the day or the weekday, as its range. A date must match both fields only if one
// of them begins with a star, but the library would take a star anywhere in a list for that.
func spellOutLaterStars(text string) string {
	fields := strings.Fields(text)
	if len(fields) == 5 {
		fields[2] = strings.ReplaceAll(fields[2], ",*", ",1-31")
		fields[4] = strings.ReplaceAll(fields[4], ",*", ",0-6")
	}
	return strings.Join(fields, " ")
}
