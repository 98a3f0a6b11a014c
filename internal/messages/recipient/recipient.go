package recipient

import "strings"

// All stands for everybody.
const All = "all"

// List is the recipients of one message.
type List struct {
	Names, Keys []string
	All         bool
}

// Parse reads a name as a mention is read. A key has a slash, and keeps its capitals. One slash at its start is dropped,
// so that a key of a single segment can be told from a name.
func Parse(to []string) (l List) {
	for _, one := range to {
		switch one = strings.TrimPrefix(strings.TrimSpace(one), "@"); {
		case strings.Contains(one, "/"):
			l.Keys = append(l.Keys, strings.TrimPrefix(one, "/"))
		case strings.EqualFold(one, All):
			l.All = true
		default:
			l.Names = append(l.Names, strings.ToLower(one))
		}
	}
	return l
}
