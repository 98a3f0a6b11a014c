package secrets

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const (
	hidden     = "***"
	leastBytes = 8 // a shorter value would also match ordinary words and numbers
)

// constant: the name of a variable that holds a secret.
var secretName = regexp.MustCompile(`(?i)KEY|TOKEN|SECRET|PASSW|PASSPHRASE|(^|_|SSH)PASS$|_PWD$|^RAFTBOARD_LOGIN$`)

// constant: the password in a URL.
var urlPassword = regexp.MustCompile(`://[^\s/:]*:([^\s/"]+)@`)

// List has the secrets of a process, the longest first.
type List []string

// Find lists the values of the variables that are named like keys, tokens, secrets or passwords, the passwords of URLs in any variable, and more.
// Each line of a value counts too, because a job may print a private key line by line.
func Find(environ []string, more ...string) (list List) {
	values := slices.Clone(more)
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if secretName.MatchString(name) && name != "RAFTBOARD_KEY" && !strings.HasSuffix(strings.ToUpper(name), "_FILE") {
			values = append(values, value)
		}
		for _, found := range urlPassword.FindAllStringSubmatch(value, -1) {
			decoded, _ := url.PathUnescape(found[1]) // empty if the password is not encoded
			values = append(values, found[1], decoded)
		}
	}
	for _, value := range values {
		for _, part := range append(strings.Split(value, "\n"), value) {
			if part = strings.TrimSpace(part); len(part) >= leastBytes && !slices.Contains(list, part) {
				list = append(list, part)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b string) int { return len(b) - len(a) })
	return list
}
