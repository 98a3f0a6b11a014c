package joblog

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestOnlySecretsAreMasked(t *testing.T) {
	list := FindSecrets([]string{"API_KEY=abcdefgh", "db_password=efghijkl", "SSH_KEY=line one\nline two\n", "TOKENS=1000",
		"RAFTBOARD_KEY=claims/item", "TOKEN_FILE=/etc/token", "HOME=/home/ann"}, "rbt_1_token\n", "")
	const public = "1000 claims/item /etc/token /home/ann"
	for text, want := range map[string]string{
		public: public, "<abcdefghijkl>": "<***>", "> line two": "> ***", "rbt_1_token rbt_1_token": "*** ***",
	} {
		if got := list.Mask(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestTheShortNamesOfPasswordsCount(t *testing.T) {
	for name, want := range map[string]int{"DB_PASS": 1, "SSHPASS": 1, "GPG_PASSPHRASE": 1, "MYSQL_PWD": 1, "PWD": 0, "OLDPWD": 0, "PROXY_BYPASS": 0} {
		if got := FindSecrets([]string{name + "=abcdefgh"}); len(got) != want {
			t.Errorf("%s gives the secrets %q", name, got)
		}
	}
}

func TestThePasswordOfAURLCounts(t *testing.T) {
	list := FindSecrets([]string{"DB=postgres://u:pass%2Fword@db/x redis://:with@sign@cache", "PAGE=http://host:8080/people/ann@home"})
	if got := list.Mask("u:pass%2Fword@db pass/word with@sign 8080/people/ann"); got != "u:***@db *** *** 8080/people/ann" {
		t.Error(got)
	}
}

func TestTheCasesThatPythonShares(t *testing.T) {
	var cases []struct {
		Name          string
		Environment   map[string]string
		Masked, Shown []string
	}
	data, err := os.ReadFile("testdata/secrets.json")
	if err := errors.Join(err, json.Unmarshal(data, &cases)); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		var environ []string
		for name, value := range c.Environment {
			environ = append(environ, name+"="+value)
		}
		got := FindSecrets(environ).Mask(strings.Join(slices.Concat(c.Masked, c.Shown), "|"))
		if want := strings.Join(append(slices.Repeat([]string{hidden}, len(c.Masked)), c.Shown...), "|"); got != want {
			t.Errorf("%s: got %s, want %s", c.Name, got, want)
		}
	}
}
