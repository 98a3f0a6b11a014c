package itemarg

import (
	"slices"
	"strings"
	"testing"
)

// command splits a line at its spaces. A ~ stands for a space inside an argument.
func command(line, placeholder string) Command {
	argv := strings.Fields(line)
	for i := range argv {
		argv[i] = strings.ReplaceAll(argv[i], "~", " ")
	}
	return Command{Argv: argv, Placeholder: placeholder}
}

func TestACommandThatWouldRunOrMissItsInputIsRefused(t *testing.T) {
	for cause, lines := range map[string][]string{
		"the program": {"{}", "./{}.sh", "env A=1 {}", "env -S echo~{}", "timeout -s KILL 5 {}", "sudo -Eu ann nice -n 3 {} x", "flock f -c {}"},
		"the script": {"sh -c {}", "sh {}", "/bin/bash -lc echo~{}", "sh -ec {}", "sh -c -e -- {}", "bash -euo pipefail -c {}", "bash +x -c {}",
			"env -u A timeout 5 sudo -uroot sh -c {}", "docker run image sh -c {}", "python3.12 -W ignore -uc {}", "Python.exe {}", "python -m {}",
			"node --eval={}", "perl -e 1 -e {}", "ruby -r json -e {}", "awk -F , {}", "sed s/a/{}/", "sh -c echo~{} sh {}.png"},
		"to a shell":      {"ssh -p 22 host ls {}", "timeout 5 ssh host {}", "cmd /c echo {}", "pwsh -Command a.ps1 {}", "sudo -i ls {}", "su -c {}"},
		".cmd or .bat":    {"tool.cmd {}", "env TOOL.BAT {}"},
		"whole arguments": {"convert {} {}.png", "env A={} job", "curl --url={}"},
		"has none":        {"echo", "sh -c echo~$1", "sh"},
		"becomes $0":      {"sh -c echo~$1 {}"},
	} {
		for _, line := range lines {
			if m := command(line, Usual).Refusal(""); m == nil || !strings.Contains(m.Cause, cause) || m.Advice == "" {
				t.Errorf("%s: got %+v, want %q", line, m, cause)
			}
		}
	}
	if command("claude {}", Usual).Refusal(`C:\npm\claude.cmd`) == nil {
		t.Error("a name that resolves to a .cmd file was accepted")
	}
}

func TestACommandThatTakesItsInputAsDataIsAccepted(t *testing.T) {
	for _, line := range []string{"cp {} {}", "grep python {}", "grep -c {} file", "sh job.sh -c {}", "sh -c echo~$1 sh {}", "sh -c echo~$0 {}",
		"python3 job.py -c {}", "python3 -m json.tool {}", "python3 -mjson.tool {}", "perl -ne print {}", "node job.js -e {}", "awk -f a.awk {}",
		"sed -n 1p {}", "ssh {} uptime", "sudo -u {} id", "timeout 5 env A=1 convert {}", "pwsh -File a.ps1 {}"} {
		if c := command(line, Usual); c.Refusal("") != nil || c.Doubt() != nil {
			t.Errorf("%s: %+v, %+v", line, c.Refusal(""), c.Doubt())
		}
	}
}

func TestAValueBecomesOneArgumentOrAnError(t *testing.T) {
	longest := strings.Repeat("x", maxBytes())
	for value, want := range map[string]string{`""`: "", `"a b\n"`: "a b\n", `"{}"`: "{}", "12345678901234567890.0": "12345678901234567890.0",
		"-1": "-1", "null": "null", `{"a": [1, "<"]}`: `{"a":[1,"<"]}`, `"` + longest + `"`: longest} {
		if argv, err := command("ls -- a {}", Usual).Filler()([]byte(value)); !slices.Equal(argv, []string{"ls", "--", "a", want}) {
			t.Errorf("%.40s: %.40q, %v", value, argv, err)
		}
	}
	for _, c := range []struct{ line, value, want string }{
		{"ls {}", "", "no input"}, {"ls {}", `"a\u0000"`, "NUL"}, {"ls {}", `"x` + longest + `"`, "longer"},
		{"ls {}", "-1", "option"}, {"env -- ls {}", `"-l"`, "option"}, {"ls {} -- {}", `"-"`, "option"},
	} {
		if _, err := command(c.line, Usual).Filler()([]byte(c.value)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %.40s: %v", c.line, c.value, err)
		}
	}
}

func TestOnlyACommandThatSeemsToExpectAnArgumentIsRefused(t *testing.T) {
	for want, lines := range map[bool][]string{
		true: {"convert {}", "convert {}.png", "echo {line}", "echo $1", "echo $RAFTBOARD_KEY", "echo {key}", "sh -c echo~{}", `sh -c echo~"$1"`,
			"bash -lc echo~$@ sh", `python -c open("{}")`, "sh -c cat~{}|jq~."},
		false: {"cat", "jq {}", "jq {key}", "xargs -I {} echo {}", "find . -exec ls {} +", `curl -d {"a":{}}`, "python -c a={}", "awk {print~$1}",
			`sh -c echo~"$(awk~'{print~$1}')"`, `sh -c echo~\$1`, "sh -c f(){~echo~$1;};f~a", "sh -c set~--~a;echo~$1", "sh -c echo~$1 sh a",
			`sh -c echo~'{"a":{},"b":~[{}]}'|cat`, `sh -c echo~"{\"a\":{}}"`, "sh -c cat|jq~{}", "sh -c find~.~-exec~ls~{}~+", "sh -c ls|xargs~-I~{}~echo~{}",
			"sh -c echo~${line}~${1:-a}~$RAFTBOARD_KEY"},
	} {
		for _, line := range lines {
			if m := command(line, "").Doubt(); (m != nil) != want {
				t.Errorf("%s: %+v", line, m)
			}
		}
	}
}

func TestAProgramThatReadsOnlyItsArgumentsIsRefused(t *testing.T) {
	for want, lines := range map[bool][]string{
		true:  {"echo got", "/bin/rm --", "timeout 5 curl -sO"},
		false: {"cat", "./echo.sh", "curl -d @- host", "curl -K-", "convert png:- a.jpg", "cp /dev/stdin a", "xargs echo", "sh -c echo"},
	} {
		for _, line := range lines {
			m := command(line, "").UnreadInput("q/*")
			if (m != nil) != want {
				t.Errorf("%s: %+v", line, m)
			}
		}
	}
}
