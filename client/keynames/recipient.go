package keynames

import "strings"

// AllRecipients stands for everybody.
const AllRecipients = "all"

// Recipients is the recipients of one message.
type Recipients struct {
	Names, Keys []string
	All         bool
}

// ParseRecipients sorts recipients into names and keys. A name is read like a mention: a leading @ is dropped, and case is ignored. A key
// has a slash, and keeps its capitals. One slash at its start is dropped, so that /plan can mean the key plan and not a name.
func ParseRecipients(to []string) (l Recipients) {
	for _, one := range to {
		one = strings.TrimPrefix(strings.TrimSpace(one), "@")
		switch {
		case strings.Contains(one, "/"):
			l.Keys = append(l.Keys, strings.TrimPrefix(one, "/"))
		case strings.EqualFold(one, AllRecipients):
			l.All = true
		default:
			l.Names = append(l.Names, strings.ToLower(one))
		}
	}
	return l
}
