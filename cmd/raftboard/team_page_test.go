//go:build long

package main

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// agentInAnOutage answers as Claude Code does. Its provider is down for 30 seconds from the first call.
const agentInAnOutage = `#!/bin/sh
cat >/dev/null
date +%s >>"$HOME/calls"
if [ $(($(date +%s) - $(head -1 "$HOME/calls"))) -lt 30 ]; then
  echo '{"type":"result","result":"API Error: 529","total_cost_usd":0,"modelUsage":{}}'
  exit 1
fi
touch "${RAFTBOARD_KEY#claims/}"
raftboard complete --result '"changed"' >&2
echo '{"type":"result","result":"Done.","total_cost_usd":0.25,"modelUsage":{}}'
`

// agentThatStudies keeps its prompt, and records a finding before it completes its item.
const agentThatStudies = `#!/bin/sh
part=${RAFTBOARD_KEY#claims/}
cat >"$HOME/$part.prompt"
raftboard append "findings/$part" "The $part part limits the connections." --text >&2
raftboard complete --result "studied $part" --text >&2
`

// newTeamShell runs beside a new node, and finds the programs that the test writes to its directory.
func newTeamShell(t *testing.T) *pageShell {
	node := launch(t, "dev", "--grpc-addr", unusedAddr())
	s := newPageShell(t, "RAFTBOARD_ENDPOINTS="+strings.Fields(node.says(" is ready."))[1])
	s.env = append(s.env, "HOME="+s.dir, "PATH="+s.dir+":"+os.Getenv("PATH"))
	return s
}

// firstBlockWith returns the first shell block of a page that contains the text.
func (s *pageShell) firstBlockWith(page, text string) string {
	blocks := shellBlocksOf(s.t, page)
	at := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, text) })
	if at < 0 {
		s.t.Fatalf("%s has no block with %q", page, text)
	}
	return blocks[at]
}

func TestTheAgentsOfTheTeamPageShareTheirFindings(t *testing.T) {
	t.Parallel()
	s := newTeamShell(t)
	s.write("claude", agentThatStudies)

	out := s.run(s.firstBlockWith("docs/mcp.md", "post claims/report") + s.firstBlockWith("docs/mcp.md", "--instruction"))

	for _, want := range []string{"studied report", "findings/db@1", "findings/http@1"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
	prompt := s.run("cat report.prompt")
	for _, want := range []string{"Search the board first.", "studied db", "studied http"} {
		if !strings.Contains(prompt, want) {
			t.Errorf("%q is missing in the last agent's prompt:\n%s", want, prompt)
		}
	}
}

func TestTheWorkerOfTheTeamPageParksNothingInAnOutageOfThirtySeconds(t *testing.T) {
	t.Parallel()
	s := newTeamShell(t)
	s.write("claude", agentInAnOutage)
	s.write("metered.sh", s.firstBlockWith("docs/workers.md", "total_cost_usd"))
	s.run(`git init -q --bare remote.git; git clone -q remote.git project; cd project
		git config user.name Pat; git config user.email pat@example.com
		echo test: >Makefile; git add Makefile; git commit -qm Start`)
	const startNode = "raftboard dev &\n" // the test's own node has a free port
	s.run("cd project\n" + strings.Replace(s.firstBlockWith("docs/mcp.md", startNode), startNode, "", 1))
	s.run(`for name in get list set; do raftboard post claims/$name '"Add --json."'; done; raftboard queue finish 'claims/*'`)

	s.run("cd project\n" + s.firstBlockWith("docs/mcp.md", "--git agents") + "wait $!")

	if files := s.run("git -C remote.git ls-tree --name-only agents"); files != "Makefile\nget\nlist\nset\n" {
		t.Errorf("the branch has these files:\n%s", files)
	}
	if spent := s.run("raftboard queue list -o json | jq '.rules[].budgets[].spent'"); spent != "0.75\n" {
		t.Errorf("three agents have cost $0.25 each, and the budget has counted %s", spent)
	}
	t.Logf("calls of the provider: %s", s.run("wc -l <calls"))
}
