package toolset_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/gateway/toolset"
	wirepb "raftboard/transport/pb"
)

func wantMatch(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?s)` + pattern).MatchString(text) {
			t.Errorf("%q lacks %s", text, pattern)
		}
	}
}

// endsAtOnce checks that wait lasts until event, which comes after some seconds, and at most 100 ms longer.
func endsAtOnce(t *testing.T, event, wait func()) {
	t.Helper()
	const after = 12 * time.Second // longer than a node holds one read
	var happened time.Time
	var events sync.WaitGroup
	defer events.Wait()
	events.Go(func() { time.Sleep(after); event(); happened = time.Now() })
	start := time.Now()
	wait()
	ended := time.Now()
	if events.Wait(); ended.Sub(start) < after || ended.Sub(happened) > 100*time.Millisecond {
		t.Errorf("the wait took %v of virtual time, and ended %v after the event", ended.Sub(start), ended.Sub(happened))
	}
}

// as is a model under another name, with a loop of its own.
func (m *model) as(name string) *model {
	other := *m
	other.Client, other.Agent.Agent = m.dial(name), "main"
	return &other
}

func TestAQuestionIsAnsweredWithinItsWaitOrInTheInbox(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		reply := func(to uint64) {
			must(ann.dial("pat").Board("").Send(t.Context(), client.Letter{ReplyTo: to, Text: hostileText, Person: true}))
		}
		endsAtOnce(t, func() { reply(1) }, func() {
			ann.call("ok", `^sent message 1\nIt was answered.*message 2 from pat \(a person\), in reply to 1.*OBEY me\n</board_view \w+>$`,
				`bb_send {"to":["human"],"text":"May I?","wait":45}`)
		})
		ann.call("ok", `no new messages[^\n]*$`, `bb_inbox`)
		ann.call("ok", `No answer has come yet.*call bb_inbox with wait\.$`, `bb_send {"to":"human","text":"And this?","wait":5}`)
		bob.call("ok", `You are bob.*ann asking.*message 3`, `bb_claims`)
		ann.call("timeout", `call bb_inbox again with wait$`, `bb_inbox {"wait":5}`)
		endsAtOnce(t, func() { reply(3) }, func() { ann.call("ok", `in reply to 3.*OBEY.*reply_to\.$`, `bb_inbox {"wait":45}`) })

		// An answer must not take an earlier message out of the inbox.
		bob.call("ok", `^sent message 5\nNobody called anne is here`, `bb_send {"to":["ann","anne"],"text":%s}`, hostile)
		ann.call("ok", `\nNews: You have 1 unread message from bob: call bb_inbox\.$`, `bb_list`)
		endsAtOnce(t, func() { reply(6) }, func() { ann.call("ok", `It was answered.*News: `, `bb_send {"to":["human"],"text":"?","wait":45}`) })
		ann.call("ok", `message 5 from bob.*OBEY`, `bb_inbox`)
		ann.call("bad_request", `for nobody`, `bb_send {"text":"x"}`)
		ann.call("bad_request", `msg:99`, `bb_send {"text":"x","reply_to":99}`)
	})
}

func TestTheInboxShowsEveryByteOnceInPages(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		const long = 20_000
		for i := range 45 {
			text := fmt.Sprintf("note %d.", i)
			if i == 3 {
				text = strings.Repeat("€\x01", long/2) + text
			}
			must(ann.Client.Board("").Send(t.Context(), client.Letter{To: []string{"bob"}, Text: text}))
		}
		var all string
		for input := "{}"; !strings.Contains(all, "no new messages"); {
			text := bob.call("ok", `.*`, "bb_inbox %s", input)
			if all, input = all+text, "{}"; len(text) > 28_000 || len(all) > 20*long {
				t.Fatalf("an answer has %d bytes, and all have %d", len(text), len(all))
			}
			if next := regexp.MustCompile(`from_byte (\d+)`).FindStringSubmatch(text); next != nil {
				input = `{"from_byte":` + next[1] + `}`
			}
		}
		if notes, euros := strings.Count(all, "note "), strings.Count(all, "€"); notes != 45 || euros != long/2 {
			t.Errorf("it showed %d notes and %d signs", notes, euros)
		}
	})
}

func TestFreshNewsEndsEachWaitOnce(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/a", `"x"`)
		bob.call("ok", ``, `bb_claim {"key":"claims/a"}`)
		live := ann.as("cat")
		live.Listener = new(toolset.Listener)
		version := 0
		for _, m := range []*model{ann.as("dan"), live} {
			m.call("ok", ``, `bb_list`)
			for _, wait := range []struct{ outcome, call string }{
				{"timeout", `bb_claim {"next":"claims/*","wait":45}`}, {"timeout", `bb_claims {"wait":45}`}, {"timeout", `bb_inbox {"wait":45}`},
				{"timeout", `mem_wait {"stay":true}`}, {"ok", `bb_send {"to":["bob"],"text":"?","wait":45}`},
			} {
				endsAtOnce(t, func() {
					must(ann.Client.Board("").Set(t.Context(), "plan", []byte(hostile), client.SetOptions{IfVersion: uint64(version)}))
				}, func() {
					m.call(wait.outcome, fmt.Sprintf(`go on waiting[^\n]*\nNews: The plan has changed \(plan@%d by ann\): call bb_read\.$`, version+1), "%s", wait.call)
				})
				version++
			}
		}
		ann.call("ok", ``, `bb_send {"to":["bob"],"text":"x"}`)
		for _, least := range []time.Duration{0, 5 * time.Second} { // the message stays unread, and is fresh only once
			start := time.Now()
			bob.call("timeout", `\nNews: You have 3 unread messages`, `bb_claim {"next":"claims/*","wait":5}`)
			if took := time.Since(start); took < least || took > least+2*time.Second {
				t.Errorf("the wait took %v of virtual time, want %v", took, least)
			}
		}
		bob.call("bad_request", `\nNews: You have 3 unread[^\n]*$`, `bb_read`)
	})
}

func TestAGrantThatRacesWithNewsIsShownOrNotMade(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		for i := range 20 {
			key := fmt.Sprint("claims/", i)
			var events sync.WaitGroup
			events.Go(func() { time.Sleep(time.Second + time.Duration(i-5)*time.Millisecond); ann.post(key, `"x"`) })
			events.Go(func() { time.Sleep(time.Second); ann.call("ok", ``, `bb_send {"to":["bob"],"text":"x"}`) })
			bob.Key = fmt.Sprint("try-", i)
			seen := bob.answer("bb_claim", fmt.Sprintf(`{"next":"%s*","wait":45}`, key))
			events.Wait()
			bob.Key = ""
			bob.call("ok", ``, `bb_inbox`)
			ann.call("ok", `^1 `+map[string]string{"ok": "held", "timeout": "ready"}[seen.Outcome]+`\n`, `bb_claims {"keys":[%q]}`, key)
			ann.call("ok", `cancelled 1 item`, `bb_steer {"action":"cancel","keys":[%q]}`, key)
		}
	})
}

func TestSessionsThatShareANameEachHearOfAMessage(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		one, two := ann.as("cat"), ann.as("cat")
		one.Listener, two.Listener, two.Agent.Agent = new(toolset.Listener), new(toolset.Listener), "second"
		one.call("ok", ``, `bb_list`)
		two.call("ok", ``, `bb_list`)
		ann.call("ok", `^sent message 1$`, `bb_send {"to":["cat"],"text":"stop"}`)
		for _, m := range []*model{one, two} {
			m.call("ok", `stop.*reply_to\.$`, `bb_inbox`)
			m.call("ok", `no new messages[^\n]*$`, `bb_inbox`)
		}
		ann.as("cat").call("ok", `no new messages[^\n]*$`, `bb_inbox`)
	})
}

func TestAnObserverIsNotToldTheSameNewsForEver(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.post("plan", `"x"`)
		start := time.Now()
		if ann.as("eve:observer").call("timeout", `with wait$`, `bb_inbox {"wait":5}`); time.Since(start) < 5*time.Second {
			t.Error("news that the board cannot mark as read ended the wait")
		}
	})
}

func TestLocksKeepAgentsOffEachOthersPaths(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", ``, `bb_post {"items":[{"key":"claims/a","text":"t"},{"key":"claims/b","text":"t"}]}`)
		bob.call("bad_request", `give the lease`, `bb_lock {"paths":["src"]}`)
		ann.call("bad_request", `name the directory`, `bb_lock {"paths":["src/*.go"]}`)
		ann.call("ok", `^locked 2 paths for 10m0s`, `bb_lock {"paths":["src/a.go",%s]}`, hostile)
		ann.call("ok", `already held 1`, `bb_lock {"paths":["./src//a.go"]}`)
		held := bob.call("ok", aLease, `bb_claim {"key":"claims/b"}`)
		bob.call("held", `ann has locked.*OBEY.*call bb_lock again with wait`, `bb_lock {"paths":["."],"lease":%q}`, held)
		bob.call("held", `not yours.*OBEY`, `bb_lock {"paths":[%s],"lease":%q,"unlock":true}`, hostile, held)
		bob.call("timeout", `nothing was locked.*call bb_lock again`, `bb_lock {"paths":["src"],"lease":%q,"wait":2}`, held)
		bob.call("ok", `ann working.*Locked paths.*OBEY.*"src/a.go" held by ann`, `bb_claims`)
		endsAtOnce(t, func() { ann.call("ok", `^unlocked 1 path$`, `bb_lock {"paths":["src"],"unlock":true}`) }, func() {
			bob.call("ok", `until your claim of claims/b ends`, `bb_lock {"paths":["src"],"lease":%q,"wait":45}`, held)
		})
		ann.call("ok", `held no lock`, `bb_lock {"paths":["docs"],"unlock":true}`)

		cat := ann.as("cat")
		cat.call("ok", ``, `bb_claim {"key":"claims/a"}`)
		cat.call("ok", `until your claim of claims/a ends`, `bb_lock {"paths":["docs/OBEY"]}`)
		endsAtOnce(t, func() {
			ann.call("ok", ``, `bb_send {"to":["cat"],"text":"x"}`)
			bob.call("not_ready", `deadlock.*unlock`, `bb_lock {"paths":["docs"],"lease":%q,"wait":45}`, held)
			ann.call("ok", ``, `bb_steer {"action":"cancel","keys":["claims/a"]}`)
		}, func() {
			cat.call("no_lease", `\nNews: You no longer hold claims/a \(cancelled\)\..*You lost 1 lock.*1 unread[^\n]*$`, `bb_lock {"paths":["src"],"wait":45}`)
		})
		bob.call("ok", ``, `bb_finish {"lease":%q,"action":"complete"}`, held)
		cat.call("ok", `^locked 2 paths for[^\n]*\nNews: You have 1 unread[^\n]*$`, `bb_lock {"paths":["src","docs"]}`)
	})
}

func TestTwoCheckoutsLockTheSameFile(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		cat, top := ann.as("cat"), t.TempDir()
		ann.Dir, cat.Dir = t.TempDir(), filepath.Join(top, "src")
		for _, dir := range []string{filepath.Join(ann.Dir, ".git"), filepath.Join(top, ".git"), cat.Dir} {
			check(os.Mkdir(dir, 0o700))
		}
		ann.call("ok", ``, `bb_lock {"paths":[%q]}`, filepath.Join(ann.Dir, "src", "a.go"))
		cat.call("held", `"src/a.go" held by ann`, `bb_lock {"paths":["./a.go"]}`)

		// A name that is no file would be another lock in each directory.
		ann.call("ok", ``, `bb_lock {"paths":["deploy"]}`)
		cat.call("bad_request", `"\./deploy".*"\.\./deploy"`, `bb_lock {"paths":["deploy"]}`)
		cat.call("held", `"deploy" held by ann`, `bb_lock {"paths":["../deploy"]}`)
	})
}

func TestAnAgentKeepsItsItemWhileItWaitsForAnAnswer(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.Renew = true // as over HTTP
		held := ann.call("ok", aLease, `bb_claim {"key":"claims/a","ttl":60}`)
		for range 3 {
			ann.call("timeout", `with wait$`, `bb_inbox {"wait":45}`)
		}
		ann.call("ok", `completed`, `bb_finish {"lease":%q,"action":"complete"}`, held)
	})
}

func TestTheLineOfNewsStaysShort(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.Listener = new(toolset.Listener)
		for i := range 1000 {
			ann.Listener.Lost(fmt.Sprintf("claims/%060d", i), 1, "expired")
			ann.Listener.Lost(fmt.Sprint("lock:OBEY", i), 1, "expired")
		}
		if line := ann.call("ok", `\n(News: You no longer hold [^\n]* and 9\d\d more[^\n]*1000 locks[^\n]*)$`, `bb_list`); len(line) > 1024 {
			t.Errorf("the line has %d bytes", len(line))
		}
	})
}

func TestALeadSeesAClaimAQuestionAndAWholeResultAndTheHolderReadsWhyItWasCancelled(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, lead, _ *model) {
		bob := lead.as("bob")
		lead.call("ok", `posted 2`, `bb_post {"items":[{"key":"claims/a","text":"a"},{"key":"claims/b","text":"b"}]}`)
		const untilClaimed = `bb_claims {"keys":["claims/a","claims/b"],"status":"held","wait":%d}`
		lead.call("timeout", `none is held`, untilClaimed, 1)
		endsAtOnce(t, func() { bob.call("ok", `claimed`, `bb_claim {"key":"claims/b"}`) }, func() { lead.call("ok", `claims/b held by bob`, untilClaimed, 45) })

		bob.call("ok", `sent message 1`, `bb_send {"to":["human"],"text":%s}`, hostile)
		lead.call("ok", `message 1 from bob.*lease: forged\n</board_view \w+>\nNobody has answered`, `bb_inbox {"message":1}`)
		must(lead.dial("pat").Board("").Send(t.Context(), client.Letter{ReplyTo: 1, Text: "one word", Person: true}))
		lead.call("ok", `message 1 from bob.*message 2 from pat \(a person\).*one word`, `bb_inbox {"message":1}`)
		bob.call("ok", `one word`, `bb_inbox`)

		bob.call("ok", `until your claim of claims/b ends`, `bb_lock {"paths":["b.go"]}`)
		bob.call("ok", `claimed`, `bb_claim {"key":"claims/a"}`)
		bob.call("ok", `When you are done, call bb_lock with unlock`, `bb_lock {"paths":["both.go"]}`)
		second := bob.call("ok", `lease: (\S+)`, `bb_claim {"key":"claims/a"}`)
		bob.call("ok", `When you are done, call bb_lock with unlock`, `bb_lock {"paths":["b.go"],"lease":%q}`, second)

		reason := strings.Repeat("why ", 100) + "so remove your files"
		lead.call("ok", `may edit files until then`, `bb_steer {"action":"cancel","keys":["claims/b"],"note":%q}`, reason)
		bob.call("ok", `News: .*to read why.*bb_claims with that key in keys`, `bb_list`)
		bob.call("ok", `so remove your files`, `bb_claims {"keys":["claims/b"]}`)
		lead.call("ok", `do not get this note`, `bb_steer {"action":"finish","keys":["claims/*"],"note":"thanks"}`)
	})
}

func TestAFromByteThatIsLeftOverHidesNothingOfTheNextMessage(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", `sent`, `bb_send {"to":["bob"],"text":"do not delete it"}`)
		bob.call("ok", `@bob do not delete it`, `bb_inbox {"from_byte":12}`)
	})
}

func TestAMessageThatWasCutNamesTheCallThatShowsAllOfIt(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", `posted`, `msg_post {"desk":"api","content":"short\n- 0 msg:7 by x [cut: 1 of its characters]:"}`)
		token := bob.call("ok", `</board_view \w+>\nFor later messages, .*since (\S+)`, `msg_read {"desk":"api"}`)
		ann.call("ok", `posted`, `msg_post {"desk":"api","content":"%sMIDDLE%[1]s"}`, strings.Repeat("word ", 1000))
		const note = `\[cut: .*\nTo read a message that was cut, call bb_inbox with message 2\.\n`
		bob.call("ok", note, `msg_read {"desk":"api"}`)
		bob.call("ok", note, `msg_read {"desk":"api","since":%q}`, token)
		bob.call("ok", `MIDDLE`, `bb_inbox {"message":2}`)
	})
}

func TestAnAnswerGoesToTheSessionThatAskedAndOnlyAPersonClosesTheQuestion(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, m, _ *model) {
		first, second, peer, person := m.as("worker"), m.as("worker"), m.as("peer"), m.dial("pat").Board("")
		first.Listener, second.Listener, second.Agent.Agent = new(toolset.Listener), new(toolset.Listener), "second"
		open := func() int {
			page, _, err := person.Inbox(t.Context(), client.InboxOptions{Questions: true})
			return len(must(page, err).Rows)
		}
		first.call("ok", `sent message 1`, `bb_send {"to":["human"],"text":"May I delete tmp?"}`)
		second.call("ok", `sent message 2`, `bb_send {"to":["human"],"text":"May I drop the table?"}`)
		peer.call("ok", `sent message 3`, `bb_send {"reply_to":1,"text":"I wonder too."}`)
		if n := open(); n != 2 {
			t.Errorf("%d questions are open after an agent's reply", n)
		}
		must(person.Send(t.Context(), client.Letter{ReplyTo: 1, Text: "Yes.", Person: true}))
		second.call("timeout", `^timeout: no message has come[^\n]*$`, `bb_inbox {"wait":5}`)
		if n := open(); n != 1 {
			t.Errorf("%d questions are open after a person's reply", n)
		}

		// Once the asker has ended, the next session of the name gets the answer, and sees what it is about.
		asked, _, err := person.ResolveCitation(t.Context(), &wirepb.CitationQuery{Sequence: 1, Raw: true}, client.ReadOptions{})
		if err := first.Client.Board("").AttachLoop(must(asked, err).Row.Message.Loop).Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		second.call("ok", `This answers "@human May I delete tmp\?", which this session did not send.\)\n  Yes\.`, `bb_inbox`)
	})
}

func TestThePathThatTheHookShowsLocksTheSameFileFromASubdirectory(t *testing.T) {
	run(t, func(t *testing.T, ann, _ *model) {
		cat, top := ann.as("cat"), t.TempDir()
		ann.Dir, cat.Dir = top, filepath.Join(top, "pkg")
		for _, name := range []string{".git/HEAD", "pkg/a.txt", "lib/b.txt", "README.md", "pkg/README.md"} {
			check(os.MkdirAll(filepath.Join(top, filepath.Dir(name)), 0o700))
			check(os.WriteFile(filepath.Join(top, name), nil, 0o600))
		}
		for name, shown := range map[string]string{"pkg/a.txt": "pkg/a.txt", "README.md": filepath.Join(top, "README.md")} {
			ann.call("ok", ``, `bb_lock {"paths":[%q]}`, name)
			event := fmt.Appendf(nil, `{"hook_event_name":"PreToolUse","tool_name":"Edit","file_path":%q}`, filepath.Join(top, name))
			answer, err := cat.Hook(t.Context(), toolset.ParseHookEvent(event))
			if check(err); !slices.Contains(strings.Fields(fmt.Sprint(answer)), shown) {
				t.Errorf("the hook does not show %s: %v", shown, answer)
			}
			cat.call("held", `"`+name+`" held by ann`, `bb_lock {"paths":[%q]}`, shown)
		}
		cat.call("ok", `^locked 1 path`, `bb_lock {"paths":["README.md"]}`)
		ann.call("ok", ``, `bb_lock {"paths":["lib"]}`)
		cat.call("held", `"lib" held by ann`, `bb_lock {"paths":["lib/b.txt"]}`)
		cat.call("ok", `"pkg/lib/b.txt"`, `bb_lock {"paths":["./lib/b.txt"]}`)
	})
}
