package joblog

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"raftboard/internal/lazyregexp"
)

const (
	hidden     = "***"
	leastBytes = 8 // a shorter value would also match ordinary words and numbers
)

// constant: the name of a variable that holds a secret.
var secretName = lazyregexp.New(`(?i)KEY|TOKEN|SECRET|PASSW|PASSPHRASE|CREDENTIAL|AUTHORIZATION|CONN(ECTION)?_?STR|WEBHOOK` +
	`|(^|_)(PAT|CREDS|DSN|JWT)(_|$)|(^|_)(PASS|AUTH|AUTH_CONFIG|COOKIE)$|SSHPASS$|_PWD$|^RAFTBOARD_LOGIN$`)

// constant: a name that looks like that of a secret, but holds a path or the key of an item.
var publicName = lazyregexp.New(`(?i)^(RAFTBOARD_KEY|GOOGLE_APPLICATION_CREDENTIALS|CREDENTIALS_DIRECTORY)$|_FILE$`)

// constant: what stands before a secret in a connection string or a query.
var secretSetting = lazyregexp.New(`(?i)(?:password|pwd|accountkey|accesskey|api_?key|secret|token|\bsig) *= *`)

// constant: the value of a setting. Without quotes, it may end at a semicolon, or earlier at a space or an ampersand.
var settingValue = lazyregexp.New(`^(?:"([^"]*)"|'([^']*)'|\{([^}]*)\}|(([^;&\s"]*)[^;\n"]*))`)

// constant: a string of JSON, with the colon that makes it the name of a field.
var jsonString = lazyregexp.New(`"((?:[^"\\]|\\.)*)"(\s*:)?`)

// constant: the password in a URL.
var urlPassword = lazyregexp.New(`://[^\s/:]*:([^\s/"]+)@`)

// Secrets has the secrets of a process, the longest first.
type Secrets []string

// FindSecrets lists the secrets in an environment: the values of the variables whose names look secret or are listed in RAFTBOARD_MASK,
// and the passwords inside any variable. It adds the values in more. Each line of a value counts too, because a job may print a
// private key line by line.
func FindSecrets(environ []string, more ...string) (list Secrets) {
	values := slices.Clone(more)
	added := addedNames(environ)
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		texts := []string{value}
		namedLikeSecret := secretName.MatchString(name) && !publicName.MatchString(name)
		if namedLikeSecret || added != nil && added.MatchString(name) {
			texts = append(texts, jsonValues(value)...)
			values = append(values, texts...)
		}
		for _, text := range texts {
			values = append(values, passwordsIn(text)...)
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

// addedNames matches the names that RAFTBOARD_MASK lists, in which * stands for any text. It is nil without that variable.
func addedNames(environ []string) *regexp.Regexp {
	for _, variable := range environ {
		if list, is := strings.CutPrefix(variable, "RAFTBOARD_MASK="); is && list != "" {
			patterns := strings.NewReplacer(",", " ", `\*`, ".*").Replace(regexp.QuoteMeta(strings.ToValidUTF8(list, "")))
			return regexp.MustCompile(`(?i)^(` + strings.Join(strings.Fields(patterns), "|") + `)$`)
		}
	}
	return nil
}

// jsonValues lists the string values of a JSON document, both as they are written and as a job would print them.
func jsonValues(text string) (values []string) {
	if strings.IndexAny(strings.TrimSpace(text), `{["`) != 0 {
		return nil
	}
	for _, found := range jsonString.FindAllStringSubmatch(text, -1) {
		if found[2] == "" {
			var decoded string
			_ = json.Unmarshal([]byte(found[0]), &decoded) // a malformed string counts as it is written
			values = append(values, found[1], decoded)
		}
	}
	return values
}

// passwordsIn lists the secret parts of the URLs and connection strings in a text.
func passwordsIn(text string) (passwords []string) {
	matches := urlPassword.FindAllStringSubmatch(text, -1)
	for _, name := range secretSetting.FindAllStringIndex(text, -1) {
		matches = append(matches, settingValue.FindStringSubmatch(text[name[1]:]))
	}
	for _, found := range matches {
		for _, password := range found[1:] {
			decoded, _ := url.PathUnescape(password) // empty if the password is not encoded
			passwords = append(passwords, password, decoded)
		}
	}
	return passwords
}
