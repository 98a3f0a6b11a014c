//go:build hosts

package hosts

import (
	"path/filepath"
)

// start is a way to start Claude Code: in which directory, with which flags, and the top of the tree that it then edits.
type start struct{ dir, flags, top string }

var (
	atTheTop        = start{".", "", "."}
	inASubdirectory = start{"src", "", "."}
	inAWorktree     = start{".", " --worktree fix", ".claude/worktrees/fix"}
)

func keepsOffLockedFiles(flags string, how start) func(*world, string) {
	return func(w *world, _ string) { editsBesideALock(w, flags, how) }
}

// The agent works in a checkout of its own, and another agent has locked src there.
func editsBesideALock(w *world, flags string, how start) {
	other := w.newSeat().signIn(w.board+"-other", "worker")
	other.run("raftboard lock src/old.txt src/new --ttl 10m")
	s := w.newSeat().signIn(w.board, "worker")
	s.write("project/src/old.txt", "before\n")
	file := func(name string) string { return filepath.Join(s.dir, how.top, name) }
	s.useModel("claude-code", func(a *agent) {
		edit := object{"file_path": file("src/old.txt"), "old_string": "before", "new_string": "after"}
		a.hostTool("Read", object{"file_path": file("src/old.txt")})
		a.expect(a.hostTool("Edit", edit), w.board+"-other")
		a.expect(a.hostTool("Write", object{"file_path": file("src/new/a.txt"), "content": "refused\n"}), w.board+"-other")
		a.must("bb_lock", object{"paths": []string{"src/old.txt"}}, `held by `+w.board+"-other")
		a.must("bb_lock", object{"paths": []string{"./mine.txt"}}, `(?m)^locked`)
		a.hostTool("Write", object{"file_path": file(how.dir + "/mine.txt"), "content": "mine\n"})
		if _, err := other.try("raftboard unlock src && raftboard send " + w.board + " 'It is yours.'"); err != nil {
			a.fail("%v", err)
		}
		edit["new_string"] = "after the unlock"
		a.expect(a.hostTool("Edit", edit), `News: .*1 unread message`)
	})
	s.configure("claude-code", "--hook "+flags)
	command := s.configure("claude-code", flags)
	s.expect("git add -A && git -c user.name=Ann -c user.email=ann@example.com commit -qm first && git ls-files", `\Asrc/old.txt\n\z`)
	s.run("cd " + how.dir + " && " + command + ",Edit,Write" + how.flags)
	s.expect("cd "+how.top+" && test ! -e src/new && cat "+how.dir+"/mine.txt src/old.txt", `\Amine\nafter the unlock\n\z`)
}

// Nothing listens at the hook's address, because the tests have a network of their own.
func warnsOfAnUncheckedEdit(w *world, host string) {
	s := w.newSeat().signIn(w.board, "worker")
	s.useModel(host, func(a *agent) {
		a.expect(a.hostTool("Write", object{"file_path": filepath.Join(s.dir, "a.txt"), "content": "a\n"}), `could not check whether somebody has locked`)
	})
	s.configure(host, "--hook --agent ann --url https://127.0.0.1:9")
	s.run(s.configure(host, "") + ",Write")
	s.expect("cat a.txt", `\Aa\n\z`)
}
