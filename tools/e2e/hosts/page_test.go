//go:build hosts

package hosts

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// teamPage is every block of commands that the manual gives a team that changes code.
type teamPage struct {
	board, workers, lead, watch         string
	invite, leadsMachine, claude, codex string
	follow, review, merge, cleanUp      string
}

func readTeamPage(t *testing.T) (p teamPage) {
	readSection(t, "mcp.md", "Watch and answer", &p.watch)
	readSection(t, "mcp.md", "A team that changes code", &p.board, &p.workers, &p.lead)
	readSection(t, "mcp.md", "On several machines", &p.invite, &p.leadsMachine, &p.claude, &p.codex)
	readSection(t, "git.md", "Review and merge the branch", &p.follow, &p.review, &p.merge, &p.cleanUp)
	return p
}

// readSection fills the fields with the blocks below a heading, and fails if one of those would not be run.
func readSection(t *testing.T, page, heading string, fields ...*string) {
	text, err := os.ReadFile("../../../docs/" + page)
	check(t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != len(fields) {
		t.Fatalf("%q in docs/%s has %d blocks, but the tests run %d", heading, page, len(blocks), len(fields))
	}
	for i, field := range fields {
		*field = blocks[i][1]
	}
}

// newRemote makes a repository with these files and a Makefile for the page's check.
func (w *world) newRemote(files map[string]string) (path string) {
	s := w.newSeat()
	s.write("project/Makefile", "test:\n\t@echo the tests pass\n")
	for name, text := range files {
		s.write("project/"+name, text)
	}
	s.run("git checkout -qB main && git add -A && git -c user.name=Pat -c user.email=pat@example.com commit -qm Start && git clone -q --bare . ../remote.git")
	return filepath.Join(s.home, "remote.git")
}

func (w *world) newClone(remote string) *seat {
	s := w.newSeat()
	s.run("rm -rf .git && git clone -q file://" + remote + " .")
	text, err := os.ReadFile("../../../docs/workers.md")
	check(w.t, err)
	s.write("metered.sh", string(regexp.MustCompile("(?s)`metered.sh`:\n```bash\n(.*?)```").FindSubmatch(text)[1]))
	return s
}

// bash is Claude Code's shell.
func (a *agent) bash(command string) string { return a.hostTool("Bash", object{"command": command}) }

// inTree is the full path of a file in the attempt's work tree.
func (a *agent) inTree(name string) string {
	return filepath.Join(a.expect(a.bash("pwd"), `/\S+/raftboard/trees/\S+`), name)
}

// review waits for an item and returns its patch, as the page tells the lead to.
func (a *agent) review(key string) string {
	commit := a.until("bb_claims", object{"keys": []string{key}}, `landed on agents as (\w+)`)
	for {
		if fetched := a.bash("git fetch"); strings.Contains(fetched, "approval") {
			a.fail("the lead may not fetch: %s", fetched)
		}
		if patch := a.bash("git show " + commit); !strings.Contains(patch, "unknown revision") {
			return patch
		}
	}
}

// Two agents want one file. The second is kept off it until the first has landed, and a third resolves the conflict.
func TestATeamOnOneMachineLeavesABranchToReview(t *testing.T) {
	t.Parallel()
	ctx, abort := context.WithTimeout(t.Context(), patience)
	defer abort()
	w, page := &world{t: t, ctx: ctx, abort: abort}, readTeamPage(t)
	s := w.newClone(w.newRemote(map[string]string{".mcp.json": "{}\n"})) // it is tracked, so no ignore rule keeps it out of a commit
	locked, refused := make(chan struct{}), make(chan struct{})
	s.useModel("claude-code", func(a *agent) {
		if strings.Contains(a.prompt, leadsPrompt) {
			a.must("bb_post", object{"items": []item{{Key: "claims/get", Text: "Change get."}, {Key: "claims/list", Text: "Change list."}}}, `posted 2 items`)
			a.expect(a.review("claims/list"), `(?m)^ get\n\+list$`)
			a.must("bb_steer", object{"action": "finish", "keys": []string{"claims/*"}}, `claims/\*`)
			return
		}
		file, lock := a.inTree("src/flags"), object{"paths": []string{"src/flags"}}
		write := func(path, text string) string { return a.hostTool("Write", object{"file_path": path, "content": text}) }
		switch {
		case strings.Contains(a.prompt, "lease: claims~get."):
			a.must("bb_lock", lock, `(?m)^locked`)
			close(locked)
			write(file, "get\n")
			a.expect(write(filepath.Join(s.dir, "astray"), "get\n"), `permission`)
			a.expect(a.bash("make test"), `the tests pass`)
			a.await(refused)
		case !strings.Contains(a.prompt, "conflict markers"):
			a.await(locked)
			a.expect(write(file, "list\n"), `Another session of worker, who works on claims/get, has locked`)
			close(refused)
			a.until("bb_lock", lock, `(?m)^locked`)
			a.must("bb_claims", object{"keys": []string{"claims/get"}}, `landed on agents`)
			write(file, "list\n")
		default:
			a.expect(a.bash("git diff HEAD"), `(?s)<<<<<<<.*get.*list`)
			a.hostTool("Read", object{"file_path": file})
			write(file, "get\nlist\n")
		}
		a.finish(a.expect(a.prompt, leaseLine), "changed", "offered")
	})
	const mainMovesOn = "git config user.name Pat; git config user.email pat@example.com; touch hotfix; git add hotfix; git commit -qm Fix; git push -q\n"
	s.expect(page.board+"trap \"kill $!\" EXIT\n"+page.workers+page.lead+page.watch+"wait $!\nraftboard queue list >../budget\n"+mainMovesOn+page.follow+page.review+
		"git status --short >../status\n"+page.merge+page.cleanUp, `(?s)Raftboard-Item: claims/get.*\+get.*Raftboard-Item: claims/list.*\+list`)
	s.expect("cat ../status", `\A M .mcp.json\n\z`)
	s.expect("cat ../budget", `0\.0*[1-9]`)
	s.expect("git log --format= --name-only -2 origin/main", `\Asrc/flags\nhotfix\n\z`)
	s.expect("git ls-remote --refs origin", `\A\w+\trefs/heads/\w+\n\z`)
}
