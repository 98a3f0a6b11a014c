//go:build hosts

package hosts

import (
	"path/filepath"
)

// The agent works in a checkout of its own, and another agent has locked src there.
func keepsOffLockedFiles(w *world, flags string) {
	other := w.newSeat().signIn(w.board+"-other", "worker")
	other.run("raftboard lock src --ttl 10m")
	s := w.newSeat().signIn(w.board, "worker")
	s.write("project/src/old.txt", "before\n")
	file := func(name string) string { return filepath.Join(s.dir, name) }
	s.useModel("claude-code", func(a *agent) {
		edit := object{"file_path": file("src/old.txt"), "old_string": "before", "new_string": "after"}
		a.hostTool("Read", object{"file_path": file("src/old.txt")})
		a.expect(a.hostTool("Edit", edit), w.board+"-other")
		a.expect(a.hostTool("Write", object{"file_path": file("src/new.txt"), "content": "refused\n"}), w.board+"-other")
		a.must("bb_lock", object{"paths": []string{"mine.txt"}}, `(?m)^locked`)
		a.hostTool("Write", object{"file_path": file("mine.txt"), "content": "mine\n"})
		if _, err := other.try("raftboard unlock src && raftboard send " + w.board + " 'It is yours.'"); err != nil {
			a.fail("%v", err)
		}
		edit["new_string"] = "after the unlock"
		a.expect(a.hostTool("Edit", edit), `News: .*1 unread message`)
	})
	s.configure("claude-code", "--hook "+flags)
	s.run(s.configure("claude-code", flags) + ",Edit,Write")
	s.expect("cat mine.txt src/*", `\Amine\nafter the unlock\n\z`)
}
