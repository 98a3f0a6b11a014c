package raftboard_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fencedBlock  = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```")
	hereDocument = regexp.MustCompile(`(?ms)<<'?(EOF|END)'?\n.*?^(EOF|END)$`)
	// These patterns are meant for the shell, and match files that the page has made.
	filePattern = regexp.MustCompile(`ls \S*\*\.\w+|raftboard[_-]\*`)
	// These are the shell's own uses of the characters.
	shellSyntax = regexp.MustCompile(`\$[?!#]|\$\{[^}]*\}|(^|\s)[\[!] `)
	notOnAMac   = regexp.MustCompile(`(?m)(^|[\s(|])(timeout|sha256sum|md5sum|nproc|tac|shuf|flock|setsid|mapfile|readarray|` +
		`declare -A|wait -n|sed -i|date -d|stat -c|grep -\w*P|xargs -d|head -n -\d+|(cp|mv) -[tT]|base64 -w\d*|` +
		`(cp|mv|ls|mkdir|mktemp|sed|date|xargs) --\S+)\s|/proc/|127\.0\.0\.[2-9]|source <\(|&>>|\|&`)
)

// pastedBlocks leaves out the scripts that a page tells its reader to save, which exit or set options.
func pastedBlocks(text string) (blocks []string) {
	savedScript := regexp.MustCompile(`\A(set -|.*\|\| exit\n)`)
	command := regexp.MustCompile(`\A(raftboard|go|curl|export|tools/\S+) `)
	for _, m := range fencedBlock.FindAllStringSubmatch(text, -1) {
		switch language, block := m[1], m[2]; {
		case savedScript.MatchString(block):
		case language == "sh", language == "bash", language == "" && command.MatchString(block):
			blocks = append(blocks, block)
		case language == "console", language == "":
			blocks = append(blocks, captures(`(?m)^\w*\$ (.*)`, block)...)
		}
	}
	return blocks
}

// byQuoting returns what stands outside all quotes, and what stands outside single quotes.
func byQuoting(script string) (bare, expanded string) {
	open := []byte{'('}
	for i := 0; i < len(script); i++ {
		switch c, inside := script[i], open[len(open)-1]; {
		case c == inside && c != '(', c == ')' && inside == '(' && len(open) > 1:
			open = open[:len(open)-1]
		case inside == '\'':
		case c == '\\':
			i++
		case inside == '"' && c == '(' && script[i-1] == '$':
			open = append(open, c)
		case inside == '"':
			expanded += string(c)
		default:
			if strings.ContainsRune(`'"(`, rune(c)) {
				open = append(open, c)
			}
			bare, expanded = bare+string(c), expanded+string(c)
		}
	}
	return bare, expanded
}

// pasteFaults lists what a Mac's interactive zsh or its bash 3.2 would get wrong.
func pasteFaults(block string, onLinuxServer bool) (faults []string) {
	block = hereDocument.ReplaceAllString(block, "")
	bare, expanded := byQuoting(filePattern.ReplaceAllString(shellSyntax.ReplaceAllString(block, " "), ""))
	for _, rule := range []struct{ text, pattern, fault string }{
		{bare, `(^|\s)#.*`, "an interactive zsh has no comments"},
		{bare, `\S*[*?\[]\S*`, "zsh stops at a pattern that matches no file, so quote it"},
		{expanded, `![^\s=]+`, "this recalls an earlier command, so put it in single quotes"},
		{expanded, `\$\w+:[aAcehlPqQrstu]`, "zsh takes the letter for a modifier, so put braces around the name"},
		{bare, `(?m)for \w+ in [^;(\n]*\$\w+|^\$\w+ `, "zsh does not split a variable into words"},
		{bare, `(?m)^ *(export )?(status|path)=`, "zsh keeps this variable for itself"},
	} {
		if found := regexp.MustCompile(rule.pattern).FindString(rule.text); found != "" {
			faults = append(faults, strings.TrimSpace(found)+": "+rule.fault)
		}
	}
	if strings.Contains(block, "ssh ") { // what stands in its quotes runs on a server
		block = bare
	}
	if found := notOnAMac.FindString(block); found != "" && !onLinuxServer {
		faults = append(faults, strings.TrimSpace(found)+": a Mac lacks this")
	}
	return faults
}

func TestEveryShellBlockCanBePastedOnAMac(t *testing.T) {
	seen := 0
	for _, page := range slices.Concat(pages(t), []string{"README.md"}) {
		for _, block := range pastedBlocks(readPage(t, page)) {
			seen++
			for _, fault := range pasteFaults(block, filepath.Base(page) == "deploy.md") {
				t.Errorf("%s: %s", page, fault)
			}
		}
	}
	if seen < 200 {
		t.Errorf("only %d blocks were found: is the search right?", seen)
	}
}

func TestTheCheckOfShellBlocksFindsEachKindOfFault(t *testing.T) {
	for _, block := range []string{`ls # all`, `raftboard list a/*`, `curl a?b`, `x="$(jq .[0])"`, `echo "it's !new"`, `scp a $node:tmp`,
		`for n in $lost; do :; done`, `status=1`, `sh -c 'a | timeout 5 b'`, `sed -i s/a/b/ c`, `source <(a)`} {
		if faults := pasteFaults(block, false); len(faults) != 1 {
			t.Errorf("%s has the faults %q", block, faults)
		}
	}
}
