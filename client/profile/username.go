package profile

import "strings"

// FoldName turns a user name of the operating system into a valid name on the board: DOMAIN\Jane.Doe becomes jane-doe.
func FoldName(s string) string {
	if i := strings.LastIndexAny(s, `\/`); i >= 0 {
		s = s[i+1:]
	}
	folded := strings.Map(func(r rune) rune {
		isAlphanumeric := r >= 'a' && r <= 'z' || r >= '0' && r <= '9'
		if isAlphanumeric || r == '_' || r == '-' {
			return r
		}
		return '-'
	}, strings.ToLower(s))
	folded = strings.TrimLeft(folded, "-_0123456789")
	return folded[:min(len(folded), 48)]
}
