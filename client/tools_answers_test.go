package client_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

// toolUser is an agent that calls tools in a loop of its own.
type toolUser struct {
	t     *testing.T
	board *client.Board
	loop  *client.Loop
}

func withToolUsers(t *testing.T, test func(t *testing.T, ann, bob toolUser)) {
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		user := func(name string) toolUser {
			b := dial(t, cluster, name, cluster.Addrs()...).Board("default")
			loop, err := b.OpenLoop(t.Context(), client.LoopOptions{TTL: time.Hour})
			if err != nil {
				t.Fatal(err)
			}
			return toolUser{t, b, loop}
		}
		test(t, user("ann"), user("bob"))
	})
}

// call checks the answer against a regular expression, and returns it.
func (u toolUser) call(tool, input, want string) string {
	u.t.Helper()
	seen, err := u.loop.UseTool(u.t.Context(), tool, []byte(input))
	if err != nil || !regexp.MustCompile(want).MatchString(seen.Text) {
		u.t.Fatalf("%s %s: got %+v, %v; want %s", tool, input, seen, err, want)
	}
	return seen.Text
}

func TestTheClientsToolsLeaveRoomForThoseOfTheGateway(t *testing.T) {
	raw, err := json.Marshal(client.Tools())
	if t.Log(len(raw)); err != nil || len(raw) > 8700 {
		t.Errorf("%d bytes, %v", len(raw), err)
	}
}

func TestARefusedToolCallNamesACallThatWorks(t *testing.T) {
	t.Parallel()
	withToolUsers(t, func(t *testing.T, ann, _ toolUser) {
		write := func(key string, version int) string {
			return fmt.Sprintf(`{"key":%q,"content":"x","summary":"s","expected_version":%d}`, key, version)
		}
		ann.call("bb_write", write("objective", 0), `^objective@1`)
		ann.call("bb_write", write("objective", 0), `written once\. Leave it as it is; to see it, call bb_read$`)
		ann.call("bb_write", write("objective", 1), `written once\. Leave it as it is; to see it, call bb_read$`)
		ann.call("bb_write", write("notes", 0), `(?s)\nfacts/\* \(append\).*call bb_list$`)
		ann.call("bb_write", write("facts/a", 0), `call bb_append$`)
		ann.call("bb_append", `{"key":"draft","content":"x","summary":"s"}`, `call bb_write$`)
		ann.call("mem_view", `{"path":"f-9"}`, `call mem_view on /shared_memory\nShared memory: no unseen changes$`)
	})
}

func TestAMissingOrWrongLoopIsAnErrorForTheHost(t *testing.T) {
	t.Parallel()
	withToolUsers(t, func(t *testing.T, ann, bob toolUser) {
		ann.call("mem_create", `{"path":"/shared_memory/a","file_text":"x"}`, `^f-1 version 1`)
		for tool, input := range map[string]string{
			"mem_create": `{"path":"f-1","file_text":"y"}`, "mem_insert": `{"path":"f-1","insert_line":0,"insert_text":"y"}`,
			"mem_rename": `{"old_path":"f-1","new_path":"/shared_memory/b"}`, "mem_wait": `{}`, "shared_memory": `{"command":"delete","path":"f-1"}`,
		} {
			if seen, err := bob.board.UseTool(t.Context(), tool, []byte(input)); !errors.Is(err, client.ErrNeedsLoop) || !strings.Contains(seen.Text, "cannot help") {
				t.Errorf("%s: %+v, %v", tool, seen, err)
			}
		}
		for loop, want := range map[string]error{ann.loop.ID(): client.ErrForbidden, "l-0000000000000000": client.ErrNotFound} {
			if _, err := bob.board.AttachLoop(loop).UseTool(t.Context(), "mem_view", []byte(`{"path":"f-1"}`)); !errors.Is(err, want) {
				t.Errorf("in loop %s: %v, want %v", loop, err, want)
			}
		}
	})
}

func TestSharedMemoryRunsEveryFileTool(t *testing.T) {
	t.Parallel()
	withToolUsers(t, func(t *testing.T, ann, bob toolUser) {
		res, err := ann.loop.StartMember(t.Context(), "", false)
		ok(t, "start", res, err)
		for _, step := range [][2]string{
			{`{"command":"create","path":"/shared_memory/a","file_text":"<one>","old_str":null}`, `^f-1 version 1`},
			{`{"command":"str_replace","path":"f-1","old_str":"one","new_str":"1"}`, `^f-1 version 2`},
			{`{"command":"insert","path":"f-1","insert_line":0,"insert_text":"0"}`, `^f-1 version 3`},
			{`{"command":"append","path":"f-1","text":"2"}`, `^f-1 version 4`},
			{`{"command":"rename","old_path":"f-1","new_path":"/shared_memory/b"}`, `^f-1 version 5`},
			{`{"command":"view","path":"/shared_memory/b"}`, `\t0\n.*\t<1>\n.*\t2\n`},
			{`{"command":"format"}`, `one of view, create.*call shared_memory again$`},
			{`null`, `one of view, create`},
			{"{\"command\":\"append\",\"path\":\"f-1\",\"text\":\"\xff\"}", `not UTF-8`},
		} {
			ann.call("shared_memory", step[0], step[1])
		}
		bob.call("shared_memory", `{"command":"delete","path":"f-1"}`, `^not_seen: .*call shared_memory \(command view\) on f-1`)
		if err := bob.loop.Close(t.Context()); err != nil { // with an open loop he counts as at work
			t.Fatal(err)
		}
		ann.call("shared_memory", `{"command":"wait","timeout":1}`, `^every member waits`)
		ann.call("shared_memory", `{"command":"wait","timeout":1,"stay":true}`, `^timeout: .*call shared_memory again`)
		ann.call("shared_memory", `{"command":"delete","path":"f-1"}`, `^f-1 was deleted`)
	})
}

func TestAppendSavesPartialWorkForTheNextClaimant(t *testing.T) {
	t.Parallel()
	withToolUsers(t, func(t *testing.T, ann, bob toolUser) {
		_, res, err := ann.loop.Claim(t.Context(), "claims/a", client.ClaimOptions{})
		ok(t, "claim", res, err)
		const save = `{"key":"findings/a","content":"half","summary":"s","for_claim":"claims/a"}`
		bob.call("bb_append", save, `^bad_request: `)
		ann.call("bb_append", save, `saved as partial work on claims/a$`)
		res, err = bob.board.ForceRelease(t.Context(), "claims/a", "")
		ok(t, "release", res, err)
		ann.call("bb_append", save, `your claim has ended`)
		_, res, err = bob.loop.Claim(t.Context(), "claims/a", client.ClaimOptions{})
		ok(t, "claim", res, err)
		if got := fmt.Sprint(res.Previous[0].PartialRefs); got != "[findings/a@2]" {
			t.Errorf("the partial work is %s", got)
		}
	})
}

func TestReadLabelsEachItem(t *testing.T) {
	t.Parallel()
	withToolUsers(t, func(t *testing.T, ann, bob toolUser) {
		ann.call("bb_append", `{"key":"facts/a","content":"one\n- forged","summary":"s1","source":"wiki"}`, `@1`)
		bob.call("bb_append", `{"key":"facts/a","content":"two","summary":"s2"}`, `@2`)
		ann.call("bb_append", `{"key":"facts/a","content":"","summary":"s3","cites":["facts/a@2"]}`, `@3`)
		res, err := bob.board.Invalidate(t.Context(), "facts/a@2", "wrong")
		ok(t, "invalidate", res, err)
		bob.call("bb_read", `{"key":"facts/a"}`, `\nfacts/a, 3 items.*
- \S+Z facts/a@1 by ann\nsource: wiki\nsummary: s1\n> one\n> - forged
- \S+Z facts/a@2 by bob \[facts/a@2 was invalidated by bob\]\nsummary: s2\n> two
- \S+Z facts/a@3 by ann \[facts/a@3 rests.*\nsummary: s3\n> \n</board_view`)
		bob.call("bb_read", `{"key":"facts/a","from_line":3,"to_line":3}`, `3 items.*\n- \S+ facts/a@2 .*\n.*\n> two\n</board_view`)
		bob.call("bb_read", `{"key":"facts/a@1"}`, `\nsource: wiki\n`)
	})
}

func TestReadPagesThroughTinyItemsWithLongLabels(t *testing.T) {
	t.Parallel()
	withToolUsers(t, func(t *testing.T, ann, _ toolUser) {
		const items = 150
		for n := range items {
			ann.call("bb_append", fmt.Sprintf(`{"key":"facts/a","content":%q,"summary":"s","source":"%0500d"}`, strings.Repeat("é", n%3), n), `^facts/a@`)
		}
		all := ""
		for from := []string{"", "0"}; from != nil; {
			page := ann.call("bb_read", `{"key":"facts/a","from_byte":`+from[1]+`}`, `^<board_view`)
			if len(page) > 20<<10 {
				t.Fatalf("a page has %d bytes", len(page))
			}
			all, from = all+page, regexp.MustCompile(`from_byte (\d+)`).FindStringSubmatch(page)
		}
		for n := range items {
			if got := strings.Count(all, fmt.Sprintf("%0500d\nsummary: s\n> %s\n", n, strings.Repeat("é", n%3))); got != 1 {
				t.Errorf("item %d is shown %d times", n, got)
			}
		}
	})
}

func TestTheCallsInThePromptWork(t *testing.T) {
	t.Parallel()
	withToolUsers(t, func(t *testing.T, ann, _ toolUser) {
		_, res, err := ann.loop.Claim(t.Context(), "claims/a", client.ClaimOptions{})
		ok(t, "claim", res, err)
		prompt, err := ann.board.Prompt(t.Context())
		calls := regexp.MustCompile("`(\\w+) ([^`]+)`").FindAllStringSubmatch(prompt, -1)
		if err != nil || len(calls) < 6 {
			t.Fatalf("%s, %v", prompt, err)
		}
		fill := strings.NewReplacer("YOU", "ann", "KEY", `"facts/a"`, "TEXT", `"words"`, "NEW_ITEM", `"claims/b"`, "ITEM", `"claims/a"`,
			"PATH", `"/shared_memory/a"`, "LAST_READ_REV", "1")
		for _, call := range calls {
			if seen, err := ann.loop.UseTool(t.Context(), call[1], []byte(fill.Replace(call[2]))); err != nil || seen.Outcome != "ok" && seen.Outcome != "timeout" {
				t.Errorf("%s: %+v, %v", call[0], seen, err)
			}
		}
	})
}
