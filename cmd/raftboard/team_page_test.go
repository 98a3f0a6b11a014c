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

func TestTheWorkerOfTheTeamPageParksNothingInAnOutageOfThirtySeconds(t *testing.T) {
	t.Parallel()
	node := launch(t, "dev", "--grpc-addr", unusedAddr())
	s := newPageShell(t, "RAFTBOARD_ENDPOINTS="+strings.Fields(node.says(" is ready."))[1])
	s.env = append(s.env, "HOME="+s.dir, "PATH="+s.dir+":"+os.Getenv("PATH"))
	block := func(page, text string) string {
		blocks := shellBlocksOf(t, page)
		at := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, text) })
		if at < 0 {
			t.Fatalf("%s has no block with %q", page, text)
		}
		return blocks[at]
	}
	s.write("claude", agentInAnOutage)
	s.write("metered.sh", block("docs/workers.md", "total_cost_usd"))
	s.run(`git init -q --bare remote.git; git clone -q remote.git project; cd project
		git config user.name Pat; git config user.email pat@example.com
		echo test: >Makefile; git add Makefile; git commit -qm Start`)
	const startNode = "raftboard dev &\n" // the test's own node has a free port
	s.run("cd project\n" + strings.Replace(block("docs/team.md", startNode), startNode, "", 1))
	s.run(`for name in get list set; do raftboard post claims/$name '"Add --json."'; done; raftboard queue finish 'claims/*'`)

	s.run("cd project\n" + block("docs/team.md", "raftboard work") + "wait $!")

	if files := s.run("git -C remote.git ls-tree --name-only agents"); files != "Makefile\nget\nlist\nset\n" {
		t.Errorf("the branch has these files:\n%s", files)
	}
	if spent := s.run("raftboard queue list -o json | jq '.rules[].budgets[].spent'"); spent != "0.75\n" {
		t.Errorf("three agents have cost $0.25 each, and the budget has counted %s", spent)
	}
	t.Logf("calls of the provider: %s", s.run("wc -l <calls"))
}
