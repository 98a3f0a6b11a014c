package schedule

import (
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // for machines without a database of zones; it is read only when a zone is looked up

	cron "github.com/netresearch/go-cron"

	boardpb "raftboard/fsm/pb"
)

// crontab is the dialect of Vixie cron, with L and # for days such as the last of a month.
const crontab = cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.DowOrDom | cron.StepWildcard | cron.Extended

// Check refuses a command that adds a schedule whose expression or zone cannot be read. Otherwise it returns nil.
func Check(c *boardpb.Command) *boardpb.Result {
	s := c.GetTriggerAdd().GetSchedule()
	if s.GetCron() == "" {
		return nil
	}
	_, refusal := parse(s)
	return refusal
}

func parse(s *boardpb.Schedule) (times, *boardpb.Result) {
	if s.Cron == "" {
		return interval(s.EveryMs), nil
	}
	zone, err := time.LoadLocation(s.Tz)
	if err != nil || strings.HasPrefix(strings.ToLower(s.Tz), "local") { // Local and localtime would change with the leader
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "tz", Message: fmt.Sprintf("tz: %+q is not a time zone", s.Tz),
			Hint: "give a name such as Europe/Oslo, America/New_York or UTC"}
	}
	spec, why := parseExpression(strings.TrimSpace(s.Cron))
	if spec == nil {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "cron", Message: fmt.Sprintf("cron: %+q %s", s.Cron, why),
			Hint: "give the minute, hour, day, month and weekday: '0 22 * * *' is every day at 22:00, and '30 8 * * MON-FRI' is weekdays at 08:30"}
	}
	return calendar{spec, zone}, nil
}

func parseExpression(text string) (spec *cron.SpecSchedule, why string) {
	switch fields := len(strings.Fields(text)); {
	case strings.Contains(text, "TZ="):
		return nil, "names a time zone, which belongs in tz"
	case strings.HasPrefix(text, "@every"):
		return nil, "is an interval, which belongs in every"
	case fields != 5 && !strings.HasPrefix(text, "@"):
		return nil, fmt.Sprintf("must have 5 fields, and has %d", fields)
	}
	parsed, err := cron.MustNewParser(crontab).Parse("TZ=UTC " + text)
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
