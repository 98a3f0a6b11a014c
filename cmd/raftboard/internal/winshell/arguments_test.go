package winshell

import (
	"strings"
	"testing"
)

const program = `"C:\Program Files\raftboard.exe" `

func TestArgumentsArriveAsTheyWereTyped(t *testing.T) {
	for _, test := range []struct {
		from       shell
		line, want string
	}{
		{powerShell5, `["1","2"] {"a":"b c"} "{"a": "\"b\\"}" x`, `["1","2"]|{"a":"b c"}|{"a": "\"b\\"}|x`},
		{powerShell5, `--result={"a":1} "--value={"a": 1}" {\"a\":1}`, `--result={"a":1}|--value={"a": 1}|{"a":1}`},
		{powerShell5, `--data-dir "C:\data" C:\a\ [ "a b" ]`, `--data-dir|C:\data|C:\a\|[|a b|]`},
		{powerShell7, `"say \"hi\" now" "\"42\"" "" "C:\a b\\" --text`, `say "hi" now|"42"||C:\a b\|--text`},
		{powerShell7, `'a/*' '[1]' "'a b'" "[1, 2]" "5\" disk"`, `'a/*'|'[1]'|'a b'|[1, 2]|5" disk`},
		{cmd, `'a/*' --on='b/**' '*' '{"a": "it's"}' ["1"] "["1"]"`, `a/*|--on=b/**|*|{"a": "it's"}|["1"]|["1"]`},
		{powerShell7, "set a \"田中\u3000太郎\" \"10\u00a0km\" --text", "set|a|田中\u3000太郎|10\u00a0km|--text"},
		{powerShell7, `"list" "--limit" "4"`, `list|--limit|4`},
		{powerShell5, `set a {"""a""":1}`, `set|a|{"a":1}`},
		{cmd, `post /?`, `post|--help`},
		{cmd, `work 'a/*' -- gcloud ssh host find -name '*.tmp' 'x'`, `work|a/*|--|gcloud|ssh|host|find|-name|'*.tmp'|'x'`},
		{cmd, `"'a/*'" 'tis "42" "C:\a b"\c "[" "]" "a"""b"`, `'a/*'|'tis|42|C:\a b\c|[|]|a"b`},
	} {
		got, err := test.from.arguments(program + test.line)
		if err != nil || strings.Join(got, "|") != test.want {
			t.Errorf("%s from %s gave %q: %v", test.line, test.from, got, err)
		}
	}
}

func TestADamagedArgumentIsRefusedWithItsCause(t *testing.T) {
	for _, test := range []struct {
		from       shell
		line, want string
	}{
		{powerShell5, `set a "say "hi" now" --text`, "it is number 3 or"},
		{powerShell5, `set a "42"`, "double quotes"},
		{powerShell5, `set a "[1]"`, "double quotes"},
		{powerShell5, `set a "hi" --text`, "double quotes"},
		{powerShell5, `work a -- python -c print("x")`, "double quotes"},
		{powerShell5, `work a -I -encodedCommand  -- x -inputFormat xml -outputFormat text`, "braces"},
		{powerShell5, `get a --download ".\my files\" -q`, "backslash"},
		{cmd, `get a --download "C:\out\"`, "backslash"},
		{cmd, `set a 'hello' --text`, "argument 3 is in single quotes"},
		{cmd, `fail a --reason='two words'`, "single quotes"},
		{cmd, `set a $("""R&D""") --text`, "written for PowerShell"},
		{cmd, `work a -- python -c 'print(1)'`, "single quotes"},
		{cmd, `set a '{"p": "C:\Users"}'`, "not valid JSON"},
		{cmd, `set a '"42"'`, "single quotes"},
	} {
		if got, err := test.from.arguments(program + test.line); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s from %s gave %q: %v", test.line, test.from, got, err)
		}
	}
}
