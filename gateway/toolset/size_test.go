package toolset_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// swelling is text that a fence shows at six times its size, as a JSON string without its quotes.
func swelling(n int) string { return strings.Repeat(`\u0001`, n) }

// pages follows the group of next from one answer to the next call, and returns all the answers.
func (m *model) pages(first, format, next string) (all string) {
	m.t.Helper()
	for at, n := []string{"", first}, 0; at != nil; n++ {
		page := m.call("ok", `.*`, format, at[1])
		if all, at = all+page, regexp.MustCompile(next).FindStringSubmatch(page); n > 100 {
			m.t.Fatal("the pages do not end")
		}
	}
	return all
}

func wantEachOnce(t *testing.T, all, format string, count int) {
	t.Helper()
	for i := range count {
		if n := strings.Count(all, fmt.Sprintf(format, i)); n != 1 {
			t.Errorf(format+" is shown %d times", i, n)
		}
	}
}

func TestLargeKeysComeInAnswersThatNoHostCuts(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		for i := range 40 {
			ann.call("ok", ``, `bb_append {"key":"facts/k%02d","content":%q,"summary":%q}`, i, strings.Repeat("🌍", 1000), strings.Repeat("🌍", 200))
		}
		bob.call("ok", `not shown.*call bb_list`, `bb_view {"limit_tokens":20000}`)
		wantEachOnce(t, bob.pages("", `bb_list {"after":%q}`, `with after "(\S+)"`), "facts/k%02d@", 40)
		ann.post("draft", `"`+swelling(20_000)+`"`)
		if all := bob.pages("0", `bb_read {"key":"draft","limit_bytes":262144,"from_byte":%s}`, `from_byte (\d+)`); strings.Count(all, `\u0001`) != 20_000 {
			t.Error("the pages do not add up to the value")
		}
	})
}

func TestLargeClaimsComeInAnswersThatNoHostCuts(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.post("claims/wide", `"`+swelling(16_000)+`"`)
		wide := bob.call("ok", aLease+`.*bytes; bb_read claims/wide@1 has all.*call bb_finish`, `bb_claim {"key":"claims/wide"}`)
		bob.call("ok", ``, `bb_finish {"lease":%q,"action":"complete"}`, wide)
		var keys []string
		for i := range 64 {
			keys = append(keys, fmt.Sprintf("claims/%s%02d", strings.Repeat(strings.Repeat("k", 60)+"/", 4), i))
			ann.post(keys[i], hostile)
		}
		ann.call("ok", aLease+`.*call bb_claims$`, `bb_claim {"keys":["%s"]}`, strings.Join(keys, `","`))
		wantEachOnce(t, ann.pages("", `bb_claims {"status":"held","after":%q}`, `and after (\S+)`), "k~%02d.1.", 64)
	})
}

func TestLargeFilesComeInAnswersThatNoHostCuts(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.Board = "large"
		must(ann.Client.CreateBoard(t.Context(), "large", &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{{Pattern: "draft", Mode: boardpb.Mode_MODE_SHARED}},
			Files: &boardpb.FileSettings{MaxFileBytes: 200_000, AnyRate: true}}))
		b, text := ann.Client.Board("large"), ""
		for i := range 600 {
			text += fmt.Sprintf("line %03d %s\n", i, strings.Repeat("x", 100))
		}
		must(b.CreateFile(t.Context(), "/shared_memory/long", text, client.FileOptions{}))
		must(b.CreateFile(t.Context(), "/shared_memory/wide", strings.Repeat("x", 50_000), client.FileOptions{}))
		const rest = `view_range \[(\d+),-1\]`
		ann.call("ok", `viewed them: f-1, f-2$`, `mem_view {"path":"f-1"}`)
		wantEachOnce(t, ann.pages("1", `mem_view {"path":"f-1","view_range":[%s,-1]}`, rest), "line %03d ", 600)
		ann.call("ok", `version 2`, `mem_insert {"path":"f-1","insert_line":600,"insert_text":"end"}`)
		ann.call("ok", `line 000 .*`, `mem_view {"path":"f-1@1"}`)
		ann.call("ok", `call bb_read with key file:f-2@1 and from_line 1\.\nShared memory`, `mem_view {"path":"f-2"}`)
		ann.call("ok", `from_byte 16384.*xxx`, `bb_read {"key":"file:f-2@1","from_line":1}`)
		for i := range 80 {
			must(b.CreateFile(t.Context(), fmt.Sprintf("/shared_memory/%s%02d", strings.Repeat(strings.Repeat("d", 64)+"/", 7), i), "", client.FileOptions{}))
		}
		wantEachOnce(t, ann.pages("1", `shared_memory {"command":"view","path":"/shared_memory","view_range":[%s,-1]}`, rest), "d/%02d ", 80)
	})
}

func TestLongMessagesComeInAnswersThatNoHostCuts(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		start := bob.call("ok", `since (\S+)$`, `msg_read`)
		for i := range 55 {
			ann.call("ok", ``, `msg_post {"content":"note %02d\n- %s"}`, i, strings.Repeat("x", 3000))
		}
		wantEachOnce(t, bob.pages(start, `msg_read {"since":%q}`, `There is more: .*since (\S+)`), "note %02d", 55)
		wantEachOnce(t, bob.pages("0", `msg_read {"limit":200,"before":%s}`, `For older messages, .*before (\d+)`), "note %02d", 55)
		wantEachOnce(t, bob.pages("0", `msg_digest {"skip":%s}`, `skip (\d+)`), "note %02d", 25)
	})
}

func TestLargePhasesComeInAnswersThatNoHostCuts(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		var expected []string
		for i := range 64 {
			expected = append(expected, fmt.Sprintf("%060d:string", i))
		}
		for i := range 12 {
			ann.call("ok", ``, `phase_define {"phase":"p%02d","expect":["%s"]}`, i, strings.Join(expected, `","`))
		}
		wantEachOnce(t, bob.pages("", `phase_read {"after":%q}`, `with after (\S+)`), "- p%02d:", 12)
	})
}
