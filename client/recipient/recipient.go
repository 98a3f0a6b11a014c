package recipient

import "strings"

// All stands for everybody.
const All = "all"

// List is the recipients of one message.
type List struct {
	Names, Keys []string
	All         bool
}

// Parse sorts recipients into names and keys. A name is read like a mention: a leading @ is dropped, and case is ignored. A key
// has a slash, and keeps its capitals. One slash at its start is dropped, so that /plan can mean the key plan and not a name.
func Parse(to []string) (l List) {
	for _, one := range to {
		one = strings.TrimPrefix(strings.TrimSpace(one), "@")
		switch {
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
