//go:build wine

package powershell

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"raftboard/internal/hint"
)

const stopAtFailure = "$PSNativeCommandUseErrorActionPreference = $true\n"

func captures(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestTheWindowsPageCanBePasted(t *testing.T) {
	page, err := os.ReadFile("../../../docs/windows.md")
	check(t, err)
	blocks := captures("(?s)```powershell\n(.*?)```", string(page))
	start, local, join := blocks[0], blocks[1:len(blocks)-1], blocks[len(blocks)-1]
	shown := strings.Split(strings.Join(captures("(?s)```text\n(.*?)\n```", string(page)), "\n"), "\n")
	inBothVersions(t, func(t *testing.T, w *window) {
		newEnv := w.env
		w.useDev(append([]string{"wine", os.Getenv("RAFTBOARD_EXE")}, strings.Fields(captures(`raftboard (dev.*)`, start)[0])...)...)
		wantLines(t, w.paste(stopAtFailure+strings.Join(local, "")), shown...)

		w.env = newEnv
		operator := newWindow(t, "7")
		operator.startNode("raftboard invite", os.Getenv("RAFTBOARD_BIN"), "serve", "--init", "--data-dir", "node", "--raft-addr", unusedAddr(t))
		operator.onLinux("login", operator.onLinux("invite", "ann", "--role", "operator,orchestrator", "--data-dir", "node"))
		operator.onLinux("post", "claims/a", "café 田中", "--text")
		login := operator.onLinux(strings.Fields(captures("`raftboard (invite .*?)`", string(page))[0])...)
		w.paste(stopAtFailure + strings.ReplaceAll(join, "STRING", login))
		wantLines(t, operator.onLinux("results", "claims/a", "--text"), "CAFÉ 田中")
	})
}

// It leaves out the examples that have only plain words, run until they are stopped, or need a secured cluster.
func TestTheExamplesOfHelpCanBePasted(t *testing.T) {
	reference, err := os.ReadFile("../../../cmd/raftboard/REFERENCE.md")
	check(t, err)
	cannotRun := regexp.MustCompile(`^(dev|serve|demo|bench|watch|mcp|invite|login|profile)\b`)
	w := newWindow(t, "5.1")
	w.useDev(os.Getenv("RAFTBOARD_BIN"), "dev")
	script := "$env:RAFTBOARD_AS = 'ada'\n"
	sections := regexp.MustCompile("(?s)\n#+ raftboard ([^\n]*).*?```sh\n(.*?)```").FindAllStringSubmatch(string(reference), -1)
	for _, section := range sections {
		command, board := section[1], strings.ReplaceAll(section[1], " ", "-")
		if cannotRun.MatchString(command) || !regexp.MustCompile(`['$|>,]| -- `).MatchString(section[2]) {
			continue
		}
		help, err := w.command(append([]string{"wine", os.Getenv("RAFTBOARD_EXE"), "help"}, strings.Fields(command)...)...).Output()
		check(t, err)
		example := captures(`(?s)Examples:\n(.*?\n)\nUsage:`, string(help))[0]
		if strings.Contains(example, "&&") || strings.Contains(example, "||") {
			t.Errorf("only PowerShell 7 takes this:\n%s", example)
		}
		w.onLinux("board", "create", board)
		failsOnPurpose := strings.Contains(section[2], "||")
		script += fmt.Sprintf("'-- %s'; $env:RAFTBOARD_BOARD = '%[1]s'; $env:RAFTBOARD_LOOP = $null; Push-Location (mkdir %[1]s)\n", board) +
			fmt.Sprintf("$PSNativeCommandUseErrorActionPreference = $%t\n", !failsOnPurpose) +
			example + "Pop-Location\n"
	}
	out := w.paste(script)
	wantLines(t, out, "-- append", "-- work", "-- retry", "retried 1 …", "-- steps", "plan …", "-- completion")
	t.Log(out)
}

func TestHintsCanBePasted(t *testing.T) {
	inBothVersions(t, func(t *testing.T, w *window) {
		w.useDev(os.Getenv("RAFTBOARD_BIN"), "dev")
		out := w.paste(`
function Follow($before) { $said = $input | Out-String -Width 999; $said; Invoke-Expression ([regex]::Match($said, "$before(.*)").Groups[1].Value) }
raftboard set user/1 1 2>&1 | Follow 'adds one with '
raftboard set user/1 'it''s $5, @ann' --text
raftboard get user/1 --text
raftboard post --to jobs 1 2>&1 | Follow 'adds one with '
raftboard post --to jobs 007 --text
raftboard post --to jobs 'a b' --text
raftboard work 'jobs/*' --until-empty -- python -c 'print(input())'
raftboard results 'jobs/*'
New-Item -Force 'my files/a.txt' -Value a
raftboard post --to jobs --from 'my files' 2>&1 | Follow 'its files: '
$env:RAFTBOARD_TEXT = 'perhaps'
raftboard set user/2 1 2>&1 | Follow 'hint: '
raftboard set user/2 1`)
		wantLines(t, out, "it's $5, @ann", "jobs/… 007 007", "jobs/… a b a b", "posted 1 …", "set user/2 …")
	})
}

func TestAQuotedWordArrivesAsItWas(t *testing.T) {
	texts := []string{"two words", "it's", "it’s “so”", "$HOME", "`n", "a;b", "#1", "a#1", "007,1kb", "1.10", "{}", "-a.b", "%OS%", "R&D", "'a/*'",
		"é 田", `C:\a\`, `["1","2"]`, `{"a": "b c"}`, `{"a":"\"b\" c"}`,
		"田中\u3000太郎", "5$&dir `n “a” :)", `{"a":"R&D"}`, "two\nlines"}
	inBothVersions(t, func(t *testing.T, w *window) {
		w.useDev(os.Getenv("RAFTBOARD_BIN"), "dev")
		script := stopAtFailure
		for i, text := range texts {
			script += fmt.Sprintf("raftboard set plan/%d --text -- %s\n", i, hint.Windows.Quote(text))
		}
		w.paste(script)
		for i, text := range texts {
			if got := w.onLinux("get", fmt.Sprint("plan/", i), "--text"); got != text {
				t.Errorf("%s arrived as %s", text, got)
			}
		}
	})
}

func TestWhatAShellDamagesIsNotStoredInSilence(t *testing.T) {
	w := newWindow(t, "5.1")
	w.useDev(os.Getenv("RAFTBOARD_BIN"), "dev")
	w.write("lines.cmd", strings.ReplaceAll(`@echo off
raftboard set plan/cmd 'hello' --text
raftboard set plan/json '{"a": "b c"}'
raftboard list 'plan/*' -o name
`, "\n", "\r\n"))
	out := w.paste(`
raftboard set plan/number '"42"'
raftboard set plan/text 'say "hi" now' --text
raftboard set plan/string '"hi"'
raftboard set plan/file @FILE
'café' | raftboard post --to claims --from - -q
$OutputEncoding = [Text.Encoding]::UTF8
'café?' | raftboard set draft - --text
cmd /c lines.cmd`)
	wantLines(t, out, "…would lose its double quotes…", "…would lose its double quotes…", "hint: …remove the quotes of a JSON string…",
		"hint: …drops an @FILE…", "…it has a ?…", "…byte order mark…", "…which cmd does not remove", "plan/json")
	if keys := w.onLinux("list", "plan/*", "-o", "name"); keys != "plan/json" || strings.Count(out, "has a ?") != 1 {
		t.Errorf("the board has %q after:\n%s", keys, out)
	}
}
