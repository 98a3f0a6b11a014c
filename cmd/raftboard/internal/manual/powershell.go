package manual

import (
	"regexp"
	"strings"

	"raftboard/internal/hint"
)

// Help is written for a POSIX shell. On Windows, this file rewrites its texts and examples for PowerShell.

// windowsPhrases is a constant: the parts of help that need a Unix program, each with its counterpart.
var windowsPhrases = []string{
	`-- tr a-z A-Z`, `-- python -c "print(input().upper())"`,
	`-- cat`, `-- python -c "print(input())"`,
	`-- true`, `-- cmd /c exit 0`,
	`-- false`, `-- cmd /c exit 1`,
	`-- echo `, `-- cmd /c echo `,
	`-- awk '{printf "%.16g", $1 + 1}'`, `-- python -c "print(int(input()) + 1)"`,
	`-- sed 's/"value":/"result":/'`, "-- `\n  " + `python -c "import sys; print(sys.stdin.read().replace('\x22value\x22:', '\x22result\x22:'))"`,
	`sh -c 'echo loading >&2'`, `cmd /c "echo loading >&2"`,
	`sh -c 'raftboard get $RAFTBOARD_KEY --raw && echo'`, `cmd /c "raftboard get %RAFTBOARD_KEY% --raw"`,
	`sh -c 'raftboard step plan -- echo a; false'`, `cmd /c "raftboard step plan -- hostname & exit 1"`,
	`-I {} -- sh -c 'convert "$1" "$1.png"' sh {}`, `-I "{}" -- python convert.py "{}"`,
	`use a shell, and keep {} out of its script:`, `pass {} to a script of your own:`,
	`files, in TMPDIR`, `files, in TMP`,
	`date | `, `Get-Date -Format s | `,
	`date > 'day 1.log'; ls day*.log`, `Get-Date > "day 1.log"; dir -Name day*.log`,
	`$(date +%F)`, `$(Get-Date -Format yyyy-MM-dd)`,
	`-o json | grep -o 'General@[0-9#]*')`, "-o json |\n  " + `Select-String "General@[0-9#]*").Matches[0].Value`,
	`eval "$(raftboard completion bash)"`, `raftboard completion powershell | Out-String | Invoke-Expression`,
	`--needs '', --after '' and --for ''`, `--needs=, --after= and --for=`, // PowerShell 5.1 drops an empty argument
	" \\\n", " `\n",
}

// windowsSyntax is a constant: the syntax of examples that PowerShell 5.1 lacks.
var windowsSyntax = []struct{ posix, powerShell string }{
	{`(?m)^export (\w+)=\$\(`, `$$env:$1 = (`},
	{`(?m)^(\w+)=\$\(`, `$$$1 = (`},
	{`(?m)^(raftboard .*) && (raftboard .*)`, "$1\n$2"},
	{`(?m) \|\| true$`, ""}, // PowerShell goes on after a failed command, and has no true
	{`(?m) \|\| (.*)`, "\nif ($$LASTEXITCODE) { $1 }"},
	{`'("[^"]*")'`, `$1 --text`},
}

// localText rewrites a text of help for the user's shell. Reword changes the quotes first, so the phrases to look for are reworded in
// the same way. Their replacements are not, so the scripts in them keep their quotes.
func localText(text string) string {
	if hint.Local == hint.POSIX {
		return text
	}
	var phrases []string
	for i := 0; i < len(windowsPhrases); i += 2 {
		phrases = append(phrases, hint.Windows.Reword(windowsPhrases[i]), windowsPhrases[i+1])
	}
	return strings.NewReplacer(phrases...).Replace(hint.Windows.Reword(text))
}

// localExample is localText for a text that holds only commands.
func localExample(example string) string {
	if hint.Local == hint.POSIX {
		return example
	}
	example = localText(example)
	for _, rule := range windowsSyntax {
		example = regexp.MustCompile(rule.posix).ReplaceAllString(example, rule.powerShell)
	}
	// PowerShell pipes a list of strings as lines, so printf "a\nb\n" becomes "a", "b".
	toList := strings.NewReplacer(`printf `, ``, `\n"`, `"`, `\n`, `", "`)
	return regexp.MustCompile(`printf "[^"]*"`).ReplaceAllStringFunc(example, toList.Replace)
}
