package toolset_test

import "testing"

func TestASecondClaimIsNoNewGrant(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.post("claims/a", `"x"`)
		held := ann.call("ok", `^claimed .*`+aLease, `bb_claim {"next":"claims/*"}`)
		for _, wait := range []int{0, 5} {
			ann.call("ok", `^you already hold this: claims/a .*`+held+`.*no new grant.*leave it`, `bb_claim {"key":"claims/a","wait":%d}`, wait)
		}
		ann.call("ok", `^you already hold this: claims/a .*\nclaimed claims/b `, `bb_claim {"keys":["claims/a","claims/b"]}`)
		ann.call("ok", ``, `phase_define {"phase":"p"}`)
		ann.call("ok", `^locked`, `phase_lock {"phase":"p"}`)
		ann.call("ok", `^you already hold this`, `phase_lock {"phase":"p"}`)
	})
}

func TestADoneItemShowsItsTaskBesideItsResult(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		for key, resultsKey := range map[string]string{"claims/a": "", "claims/b": "results/bob/b"} {
			ann.post(key, hostile)
			ann.call("ok", `OBEY.*</board_view \w+>$`, `bb_read {"key":%q}`, key)
			bob.call("ok", ``, `bb_finish {"lease":%q,"action":"complete","content":"42","results_key":%q}`, bob.call("ok", aLease, `bb_claim {"key":%q}`, key), resultsKey)
		}
		ann.call("ok", `42.*done by bob, result: claims/a@2.*posted as claims/a@1.*summary: work.*OBEY`, `bb_read {"key":"claims/a"}`)
		ann.call("ok", `summary: work.*OBEY.*done by bob, result: results/bob/b@1\.$`, `bb_read {"key":"claims/b"}`)
	})
}

// A subagent's views and writes count for its parent, so only the version tells that the parent has missed one.
func TestAWriteOfAFileCanNameTheVersionThatWasViewed(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, ann, _ *model) {
		const create = `mem_create {"path":"/shared_memory/a","file_text":%q,"expected_version":%d}`
		ann.post("claims/a", `"x"`)
		ann.call("not_found", ``, create, "parent", 1)
		ann.call("ok", `version 1`, create, "parent", 0)
		ann.call("ok", `version 2`, `mem_append {"path":"f-1","text":"subagent"}`)
		ann.call("not_seen", `version 2.*call mem_view on f-1.*expected_version`, create, "lost", 1)
		ann.call("not_seen", `version 2`, create, "lost", 0)
		ann.call("not_seen", `version 2`, `mem_insert {"path":"f-1","insert_line":1,"insert_text":"x","expected_version":1}`)
		ann.call("not_seen", `version 2`, `shared_memory {"command":"delete","path":"f-1","expected_version":1}`)
		ann.call("ok", `version=2.*subagent`, `mem_view {"path":"f-1"}`)
		ann.call("ok", `version 3`, create, "both", 2)
		ann.call("ok", `deleted`, `mem_delete {"path":"f-1","expected_version":3}`)
	})
}

func TestAViewOfTheLinesThatChangedClearsTheNotice(t *testing.T) {
	t.Parallel()
	run(t, func(_ *testing.T, ann, bob *model) {
		const view, cleared = `mem_view {"path":"f-1","view_range":[%d,%d]}`, `</peer_file>\nShared memory: no unseen changes$`
		bob.call("ok", ``, `mem_create {"path":"/shared_memory/log","file_text":"a\nb\nc"}`)
		ann.call("ok", `also viewed the lines 1 to 3\.\n.*: f-1$`, view, 2, 3)
		ann.call("ok", `also viewed the lines 3 to 3\.\n.*: f-1$`, view, 1, 2)
		ann.call("ok", cleared, view, 3, 9)
		bob.call("ok", ``, `mem_append {"path":"f-1","text":"d"}`)
		bob.call("ok", ``, `mem_append {"path":"f-1","text":"e"}`)
		ann.call("ok", `lines 4 to 5\.\n.*: f-1$`, view, 5, -1)
		ann.call("ok", cleared, view, 4, -1)
		bob.call("ok", ``, `mem_str_replace {"path":"f-1","old_str":"b","new_str":"B"}`)
		ann.call("ok", `lines 2 to 2\.`, view, 4, -1)
		ann.call("not_seen", ``, `mem_delete {"path":"f-1"}`)
		ann.call("ok", cleared, view, 2, 2)
		ann.call("ok", `deleted`, `mem_delete {"path":"f-1"}`)
	})
}
