package schedule

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

func timesOf(t testing.TB, expression, zone string) times {
	t.Helper()
	due, refusal := parse(&boardpb.Schedule{Cron: expression, Tz: zone})
	if refusal != nil {
		t.Fatal(refusal)
	}
	return due
}

func TestNextTimes(t *testing.T) {
	for name, c := range map[string]struct{ cron, zone, after, want string }{
		"a skipped time":          {"30 2 * * *", "Europe/Oslo", "2027-03-27T12:00:00Z", "2027-03-28T03:00:00+02:00 2027-03-29T02:30:00+02:00"},
		"several skipped times":   {"0,30 2,3 * * *", "Europe/Oslo", "2027-03-27T12:00:00Z", "2027-03-28T03:00:00+02:00 2027-03-28T03:30:00+02:00"},
		"a repeated time":         {"30 2 * * *", "Europe/Oslo", "2027-10-30T12:00:00Z", "2027-10-31T02:30:00+02:00 2027-11-01T02:30:00+01:00"},
		"from the repeated hour":  {"30 2 * * *", "Europe/Oslo", "2027-10-31T02:10:00+01:00", "2027-11-01T02:30:00+01:00"},
		"every hour in autumn":    {"30 * * * *", "Europe/Oslo", "2027-10-31T02:00:00+02:00", "2027-10-31T02:30:00+02:00 2027-10-31T02:30:00+01:00"},
		"every hour in spring":    {"30 * * * *", "Europe/Oslo", "2027-03-28T01:30:00+01:00", "2027-03-28T03:30:00+02:00"},
		"Sunday as 7":             {"0 0 * * 7", "", "2027-01-01T00:00:00Z", "2027-01-03T00:00:00Z"},
		"a day or a weekday":      {"0 0 13 * fri", "", "2027-01-07T00:00:00Z", "2027-01-08T00:00:00Z 2027-01-13T00:00:00Z"},
		"the last day":            {"0 0 L * *", "", "2028-02-01T00:00:00Z", "2028-02-29T00:00:00Z 2028-03-31T00:00:00Z"},
		"the first Monday":        {"0 9 * * MON#1", "", "2027-01-01T00:00:00Z", "2027-01-04T09:00:00Z 2027-02-01T09:00:00Z"},
		"eight years to the next": {"0 0 29 2 *", "Europe/Oslo", "2096-03-01T00:00:00Z", "2104-02-29T00:00:00+01:00"},
	} {
		after, err := time.Parse(time.RFC3339, c.after)
		if err != nil {
			t.Fatal(err)
		}
		due, at := timesOf(t, c.cron, c.zone), after.UnixMilli()
		for want := range strings.FieldsSeq(c.want) {
			at = due.next(at)
			if got := triggerinfo.DueText(at, due.offsetSeconds(at)); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
	}
}

// Their clocks change at midnight, by half an hour, by two hours, or not at all.
func oddZones() []string {
	return []string{"Europe/Oslo", "America/Santiago", "America/Havana", "Australia/Lord_Howe", "Antarctica/Troll", "Asia/Kathmandu", "UTC"}
}

func TestADailyJobIsDueOnceOnEveryDay(t *testing.T) {
	for _, zone := range oddZones() {
		for _, expression := range []string{"@daily", "45 1 * * *", "15 2 * * *", "30 23 * * *"} {
			due := timesOf(t, expression, zone)
			at := due.next(time.Date(2040, 1, 5, 0, 0, 0, 0, time.UTC).UnixMilli())
			dayOf := func(ms int64) int64 { return (ms + due.offsetSeconds(ms)*1000) / dayMs }
			for range 400 {
				next := due.next(at)
				if dayOf(next) != dayOf(at)+1 {
					t.Fatalf("%s in %s: %s follows %s", expression, zone, triggerinfo.DueText(next, 0), triggerinfo.DueText(at, 0))
				}
				at = next
			}
		}
	}
}

func TestCountingAtOnceAgreesWithCountingOneByOne(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	for _, zone := range oddZones() {
		for _, expression := range []string{"*/10 * * * *", "0,20,45 0-4,23 * * *", "30 2 * * *", "5 */3 * * SUN,MON"} {
			due := timesOf(t, expression, zone)
			for range 20 {
				around := 1_800_000_000_000 + dice.Int64N(700*dayMs)
				if _, change := due.(calendar).period(around); change != never {
					around = change
				}
				after, through := around-dice.Int64N(3*dayMs), around+dice.Int64N(3*dayMs)
				want, wantNewest := uint64(0), after
				for at := due.next(after); at <= through; at = due.next(at) {
					want, wantNewest = want+1, at
				}
				if got, newest := due.between(after, through); got != want || newest != wantNewest {
					t.Fatalf("%s in %s from %d to %d: got %d up to %d, want %d up to %d", expression, zone, after, through, got, newest, want, wantNewest)
				}
			}
		}
	}
}

func TestWhatCannotBeReadIsRefusedWithAnExample(t *testing.T) {
	for _, expression := range []string{" ", "nightly", "0 22 * *", "0 0 22 * * *", "60 * * * *", "*/0 * * * *", "0 0 30 2 *", ", * * * *",
		"* , * * *", "@reboot", "@every 1h", "@triggered", "TZ=UTC", "CRON_TZ=Europe/Oslo 0 22 * * *"} {
		if _, r := parse(&boardpb.Schedule{Cron: expression}); r.GetField() != "cron" || !strings.Contains(r.Hint, "0 22 * * *") {
			t.Errorf("%q: %v", expression, r)
		}
	}
	for _, zone := range []string{"Oslo", "Europe", "Local", "localtime", "+01:00"} {
		if _, r := parse(&boardpb.Schedule{Cron: "@daily", Tz: zone}); r.GetField() != "tz" || !strings.Contains(r.Hint, "Europe/Oslo") {
			t.Errorf("%q: %v", zone, r)
		}
	}
}
