package budgettext

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
)

// Example ends the refusal of a malformed budget.
const Example = "write it like usd=50, tokens=90000/m or usd=200/d, or usd=none to remove one"

// Parse reads budgets with commas between them. The board checks their names and ranges.
func Parse(text string) (budgets []*boardpb.QueueBudget, err error) {
	for one := range strings.SplitSeq(text, ",") {
		name, rest, _ := strings.Cut(one, "=")
		amount, window, slides := strings.Cut(rest, "/")
		b := &boardpb.QueueBudget{Name: strings.TrimSpace(name)}
		if amount = strings.TrimSpace(amount); !strings.EqualFold(amount, "none") {
			b.Limit = new(float64)
			*b.Limit, err = strconv.ParseFloat(amount, 64)
		}
		if slides && err == nil {
			b.PerMs, err = parseWindow(window)
		}
		if err != nil {
			return nil, fmt.Errorf("%.80q is not a budget%s; %s", one, commaNote(text, one), Example)
		}
		budgets = append(budgets, b)
	}
	return budgets, nil
}

// FieldReset is the field of a refused reset.
const FieldReset = "reset"

// ResetExample ends the refusal of a malformed reset.
const ResetExample = "name the budget without its amount, like usd or usd/d"

// ParseResets reads the names and windows of budgets, such as "usd, tokens/m". The board checks the names.
func ParseResets(text string) (budgets []*boardpb.QueueBudget, err error) {
	for one := range strings.SplitSeq(text, ",") {
		name, window, slides := strings.Cut(one, "/")
		b := &boardpb.QueueBudget{Name: strings.TrimSpace(name)}
		if slides {
			b.PerMs, err = parseWindow(window)
		}
		if err != nil || strings.Contains(name, "=") {
			return nil, fmt.Errorf("%.80q is not a budget to reset; %s", one, ResetExample)
		}
		budgets = append(budgets, b)
	}
	return budgets, nil
}

func parseWindow(text string) (ms int64, err error) {
	_, per, err := units.ParseRate("1/" + text)
	return per.Milliseconds(), err
}

// commaNote returns a remark for the error message if a refused part of a list looks like the rest of a number, as the 000 in
// usd=1,000 does. Otherwise it returns "".
func commaNote(list, part string) string {
	isBareNumber := strings.IndexAny(part, "0123456789") == 0 && !strings.Contains(part, "=")
	if !isBareNumber || !strings.Contains(list, ","+part) {
		return ""
	}
	return " (a comma starts the next one, so write numbers as 1000 or 0.5)"
}

// Format writes a budget as Parse reads it. Events store this text, so another form needs a feature level.
func Format(b *boardpb.QueueBudget) string {
	if b.Limit == nil {
		return withAmount(b, "none")
	}
	return withAmount(b, decimal(*b.Limit))
}

// Blank is "usd=AMOUNT/d", for a hint that says how to raise a budget.
func Blank(b *boardpb.QueueBudget) string { return withAmount(b, "AMOUNT") }

// Name is "usd/d", as ParseResets reads it.
func Name(b *boardpb.QueueBudget) string { return b.Name + windowOf(b) }

func withAmount(b *boardpb.QueueBudget, amount string) string {
	return b.Name + "=" + amount + windowOf(b)
}

func windowOf(b *boardpb.QueueBudget) string {
	if b.PerMs <= 0 {
		return ""
	}
	return strings.TrimPrefix(units.FormatRate(1, time.Duration(b.PerMs)*time.Millisecond), "1")
}

func decimal(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// Spent is "spent 12.5 of its budget usd=50". It says how much of that is only estimated.
func Spent(s *boardpb.Spending) string {
	text := "spent " + decimal(s.Sum()) + " of its budget " + Format(s.Budget)
	if s.Estimated() > 0 {
		text += " (" + decimal(s.Reported()) + " reported, " + decimal(s.Estimated()) + " estimated)"
	}
	return text
}

// Unreported warns of the jobs that a budget could not count, or is "".
func Unreported(s *boardpb.Spending) string {
	var parts []string
	if n := s.Unreported - s.UnreportedLost; n > 0 {
		parts = append(parts, countOf(n, "job")+" completed")
	}
	if n := s.UnreportedLost; n > 0 {
		parts = append(parts, countOf(n, "attempt")+" crashed or timed out")
	}
	if len(parts) == 0 {
		return ""
	}
	return strings.Join(parts, " and ") + " without reporting " + s.Budget.Name
}

func countOf(n uint64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// HeldBack says why a queue's rule lets nobody claim an item. The caller puts the queue's name in front of the text.
func HeldBack(why string) string {
	switch why {
	case boardpb.FieldPaused:
		return "is paused"
	case boardpb.FieldBudget:
		return "has spent its budget"
	case boardpb.FieldBudgetReserved:
		return "waits for the items that run, which may need the rest of its budget"
	}
	return "is at its " + strings.ReplaceAll(why, "_", " ")
}
