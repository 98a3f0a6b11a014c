package schedule

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func adding(expression, zone string) *boardpb.Command {
	add := &boardpb.TriggerAdd{Schedule: &boardpb.Schedule{Cron: expression, Tz: zone}}
	return &boardpb.Command{Op: &boardpb.Command_TriggerAdd{TriggerAdd: add}}
}

// drawField returns a field as crontab(5) allows it, and the numbers that it matches. names[0] stands for low.
func drawField(t *rapid.T, low, high int, names string) (text string, matches map[int]bool) {
	spell := func(n int) string {
		if all := strings.Fields(names); n-low < len(all) && rapid.Bool().Draw(t, "by name") {
			return all[n-low]
		}
		return strconv.Itoa(n)
	}
	matches = map[int]bool{}
	var parts []string
	for len(parts) == 0 || len(parts) < 3 && rapid.Bool().Draw(t, "more") {
		part, first, last, step := "*", low, high, 1
		isStar := rapid.Bool().Draw(t, "star")
		if !isStar {
			first = rapid.IntRange(low, high).Draw(t, "first")
			last = rapid.IntRange(first, high).Draw(t, "last")
			part = spell(first) + "-" + spell(last)
		}
		if rapid.Bool().Draw(t, "stepped") {
			step = rapid.IntRange(1, 2*high).Draw(t, "step")
			part += fmt.Sprint("/", step)
		} else if first == last {
			part = spell(first)
		}
		for n := first; n <= last; n += step {
			matches[n] = true
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ","), matches
}

func TestAnExpressionMeansWhatItDoesInACrontab(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		minute, minutes := drawField(t, 0, 59, "")
		hour, hours := drawField(t, 0, 23, "")
		day, days := drawField(t, 1, 31, "")
		month, months := drawField(t, 1, 12, "jan FEB Mar apr may jun jul aug sep oct nov dec")
		weekday, weekdays := drawField(t, 0, 7, "sun MON Tue wed thu fri sat")
		weekdays[0] = weekdays[0] || weekdays[7]
		isDueOn := func(date time.Time) bool {
			byDay, byWeekday := days[date.Day()], weekdays[int(date.Weekday())]
			if day[0] == '*' || weekday[0] == '*' {
				return months[int(date.Month())] && byDay && byWeekday
			}
			return months[int(date.Month())] && (byDay || byWeekday)
		}
		expression := strings.Join([]string{minute, hour, day, month, weekday}, " ")
		due, refusal := parse(&boardpb.Schedule{Cron: expression})
		date := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		at := date.UnixMilli() - 1
		for daysDue := 0; daysDue < 12 && date.Year() < 2070; date = date.AddDate(0, 0, 1) {
			if !isDueOn(date) {
				continue
			}
			if daysDue++; refusal != nil {
				t.Fatal(refusal)
			}
			for m := range 24 * 60 {
				if !hours[m/60] || !minutes[m%60] {
					continue
				}
				if at = due.next(at); at != date.UnixMilli()+int64(m)*60_000 {
					t.Fatalf("%s: got %v, want minute %d of %v", expression, time.UnixMilli(at).UTC(), m, date)
				}
			}
		}
	})
}

func TestAWordMeansItsExpression(t *testing.T) {
	for word, expression := range map[string]string{"@hourly": "0 * * * *", "@daily": "0 */24 * * *", "@midnight": "0 0 * * *",
		"@weekly": "0 0 * * */7", "@monthly": "0 0 */31 * *", "@yearly": "0 0 1 */12 *", "@annually": "*/60 0 1 1 *", "0 0 * * MON-SUN": "0 0 * * *"} {
		got, want := timesOf(t, word, "Europe/Oslo"), timesOf(t, expression, "Europe/Oslo")
		for at, i := int64(1_800_000_000_000), 0; i < 20; at, i = want.next(at), i+1 {
			if got.next(at) != want.next(at) {
				t.Fatalf("%s and %s differ after %d", word, expression, at)
			}
		}
	}
}

func TestALongStepWaitsUntilEveryLeaderCanReadIt(t *testing.T) {
	if r := Check(adding("0 */24 * * *", ""), state.Level6); r.GetCode() != boardpb.Code_CODE_NOT_ACTIVE {
		t.Errorf("at level 6: %v", r)
	}
	for level, expression := range map[uint32]string{state.Level6: "0 */12 * * *", state.Level7: "0 */24 * * *"} {
		if r := Check(adding(expression, ""), level); r != nil {
			t.Error(r)
		}
	}
}

func TestAZoneOwesNothingToTheMachine(t *testing.T) {
	tokyo, err := zoneFile("Asia/Tokyo")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range []string{"Office", "CET"} {
		if err := os.WriteFile(filepath.Join(dir, name), tokyo, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("ZONEINFO", dir)
	for _, zone := range []string{"Office", "posixrules"} {
		if r := Check(adding("@daily", zone), state.Level7); r.GetField() != "tz" {
			t.Errorf("%s: %v", zone, r)
		}
	}
	if got := timesOf(t, "@daily", "CET").offsetSeconds(1_800_000_000_000); got != 3600 {
		t.Errorf("CET is %d s ahead of UTC", got)
	}
}

func TestAMachinesSpellingOfAZoneIsRefusedButStillRunsIfStored(t *testing.T) {
	for _, zone := range []string{"posix/Europe/Oslo", "right/Europe/Oslo", "europe/oslo", "Europe//Oslo"} {
		if r := Check(adding("@daily", zone), state.Level7); r.GetField() != "tz" || r.Hint != "give Europe/Oslo" {
			t.Errorf("%s: %v", zone, r)
		}
		if got := timesOf(t, "@daily", zone).offsetSeconds(1_800_000_000_000); got != 3600 {
			t.Errorf("%s is %d s ahead of UTC", zone, got)
		}
	}
}
