package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"raftboard/client"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

type verdict int

const (
	inputRefused verdict = iota
	inputPlain           // the schema does not allow it, but it has only one meaning
	inputFits
)

// toolInputs are inputs of tools, and whether a model may call it with them.
var toolInputs = []struct {
	tool, input string
	verdict     verdict
}{
	{"bb_list", `{}`, inputFits},
	{"bb_list", `{"prefix":"findings","after":"findings/a","limit":7}`, inputFits},
	{"bb_list", `{"limit":0}`, inputPlain},
	{"bb_list", `{"limit":201}`, inputRefused},
	{"bb_list", `{"prefix":true}`, inputRefused},
	{"bb_list", `{"pattern":"findings/*"}`, inputRefused},
	{"bb_list", `[]`, inputRefused},
	{"bb_read", `{"key":"findings/a"}`, inputFits},
	{"bb_read", `{"key":"findings/a@1","from_line":1,"to_line":2}`, inputFits},
	{"bb_read", `{"key":"findings/a","from_byte":0,"to_byte":2.0,"limit_bytes":9}`, inputFits},
	{"bb_read", `{"key":"findings/a@1","trace":true}`, inputFits},
	{"bb_search", `{"query":"one","in":"findings/*","limit":50,"offset":0}`, inputFits},
	{"bb_search", `{"query":"one","in":"","limit":0}`, inputPlain},
	{"bb_search", `{"query":"one","limit":51}`, inputRefused},
	{"bb_search", `{"query":""}`, inputRefused},
	{"bb_read", `{}`, inputRefused},
	{"bb_read", `{"key":""}`, inputRefused},
	{"bb_read", `{"key":"findings/a","from_line":0}`, inputPlain},
	{"bb_read", `{"key":"findings/a","from_line":1.5}`, inputRefused},
	{"bb_read", `{"key":"findings/a","to_byte":0}`, inputPlain},
	{"bb_read", `{"key":"findings/a","limit_bytes":262145}`, inputRefused},
	{"bb_write", `{"key":"draft","content":"","expected_version":0,"summary":"empty"}`, inputFits},
	{"bb_write", `{"key":"draft","content":"x","summary":"no version"}`, inputRefused},
	{"bb_write", `{"key":"draft","expected_version":0,"summary":"no content"}`, inputRefused},
	{"bb_write", `{"key":"draft","content":"x","expected_version":0}`, inputRefused},
	{"bb_write", `{"key":"draft","content":"x","expected_version":0,"summary":""}`, inputRefused},
	{"bb_write", `{"key":"draft","content":"x","expected_version":-1,"summary":"s"}`, inputRefused},
	{"bb_write", `{"key":"draft","content":"x","expected_version":"1","summary":"s"}`, inputPlain},
	{"bb_write", `{"key":"draft","content":{"a":1},"expected_version":1,"summary":"s"}`, inputRefused},
	{"bb_append", `{"key":"findings/a","content":"x","summary":"s","cites":["findings/a"],"source":"u"}`, inputFits},
	{"bb_append", `{"key":"findings/a","content":"x","summary":"two\nlines"}`, inputRefused},
	{"bb_append", `{"key":"findings/a","content":"x","summary":"` + strings.Repeat("s", 201) + `"}`, inputRefused},
	{"bb_append", `{"key":"findings/a","content":"x","summary":"s","cites":"findings/a"}`, inputPlain},
	{"bb_append", `{"key":"findings/a","content":"x","summary":"s","source":"` + strings.Repeat("s", 513) + `"}`, inputRefused},
	{"bb_append", `{"key":"findings/a","content":"x","summary":"s","generation":0}`, inputPlain},
	{"bb_append", `{"key":"findings/a","content":"x","summary":"s","unique":true}`, inputRefused},
	{"mem_create", `{"path":"/shared_memory/a","file_text":"one\ntwo"}`, inputFits},
	{"mem_create", `{"path":"/shared_memory/a"}`, inputRefused},
	{"mem_create", `{"file_text":"x"}`, inputRefused},
	{"mem_view", `{"path":"/shared_memory"}`, inputFits},
	{"mem_view", `{"path":"f-1","view_range":[2,-1]}`, inputFits},
	{"mem_view", `{"path":"f-1","view_range":[1.0,2]}`, inputFits},
	{"mem_view", `{"path":"f-1","view_range":[1]}`, inputRefused},
	{"mem_view", `{"path":"f-1","view_range":["1","2"]}`, inputPlain},
	{"mem_view", `{}`, inputRefused},
	{"mem_str_replace", `{"path":"/shared_memory/a","old_str":"one","new_str":"1"}`, inputFits},
	{"mem_str_replace", `{"path":"/shared_memory/a","old_str":"1"}`, inputFits},
	{"mem_str_replace", `{"path":"/shared_memory/a","old_str":""}`, inputRefused},
	{"mem_insert", `{"path":"/shared_memory/a","insert_line":0,"insert_text":"zero"}`, inputFits},
	{"mem_insert", `{"path":"/shared_memory/a","insert_text":"x"}`, inputRefused},
	{"mem_insert", `{"path":"/shared_memory/a","insert_line":-1,"insert_text":"x"}`, inputRefused},
	{"mem_insert", `{"path":"/shared_memory/a","insert_line":0,"insert_text":""}`, inputRefused},
	{"mem_append", `{"path":"/shared_memory/a","text":"three"}`, inputFits},
	{"mem_append", `{"path":"/shared_memory/a"}`, inputRefused},
	{"mem_rename", `{"old_path":"/shared_memory/a","new_path":"/shared_memory/b"}`, inputFits},
	{"mem_rename", `{"path":"/shared_memory/b","new_path":"/shared_memory/c"}`, inputRefused},
	{"mem_delete", `{"path":"/shared_memory/b"}`, inputFits},
	{"mem_delete", `{"path":""}`, inputRefused},
	{"mem_wait", `{"path":"/shared_memory/b","timeout":0}`, inputFits},
	{"mem_wait", `{"watch":["kv:facts/*","phase:research","desk:ops"],"after_rev":1,"timeout":0}`, inputFits},
	{"mem_wait", `{"watch":"kv:facts/*","timeout":0}`, inputPlain},
	{"mem_wait", `{"watch":["1","2","3","4","5","6","7","8","9","10","11","12","13","14","15","16"]}`, inputRefused},
	{"mem_wait", `{"after_rev":-1}`, inputRefused},
	{"mem_wait", `{"path":"/shared_memory","timeout":-5}`, inputFits},
	{"mem_wait", `{"timeout":1.5}`, inputFits},
	{"mem_wait", `{"timeout":"1"}`, inputPlain},
	{"mem_wait", `{"path":"","timeout":0}`, inputPlain},
}

// SPEC BB-1: what the schema allows is run, what it does not allow is refused unless its meaning is plain,
// and a validator that others wrote draws the schema's line at the same place.
func TestBB1TheToolsTakeWhatTheirSchemasAllow(t *testing.T) {
	t.Parallel()
	schemas := map[string]*jsonschema.Schema{}
	for _, tool := range client.Tools() {
		doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(tool.InputSchema))
		if err != nil {
			t.Fatal(err)
		}
		c := jsonschema.NewCompiler()
		if err := c.AddResource(tool.Name, doc); err != nil {
			t.Fatal(err)
		}
		if schemas[tool.Name], err = c.Compile(tool.Name); err != nil {
			t.Fatal(err)
		}
		if len(tool.Description) < 100 {
			t.Errorf("%s is described as %q", tool.Name, tool.Description)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx := background(t)
		b := dial(t, cluster, "w1", cluster.Addrs()...).Board("default")
		res, err := b.Append(ctx, "findings/a", []byte(`"one"`), client.AppendOptions{})
		ok(t, "append", res, err)
		loop, err := b.OpenLoop(ctx, client.LoopOptions{}) // without one no file counts as seen
		if err != nil {
			t.Fatal(err)
		}
		tried := map[string]int{}
		for _, in := range toolInputs {
			tried[in.tool]++
			doc, err := jsonschema.UnmarshalJSON(strings.NewReader(in.input))
			if err != nil {
				t.Fatal(err)
			}
			if valid := schemas[in.tool].Validate(doc); (valid == nil) != (in.verdict == inputFits) {
				t.Errorf("%s %s: the schema says %v", in.tool, in.input, valid)
			}
			seen, err := loop.UseTool(ctx, in.tool, []byte(in.input))
			if err != nil || (seen.Outcome == "ok" || seen.Outcome == "timeout") != (in.verdict != inputRefused) {
				t.Errorf("%s %s: %+v, %v", in.tool, in.input, seen, err)
			}
		}
		for name := range schemas {
			if tried[name] == 0 {
				t.Errorf("no input of %s was tried", name)
			}
		}
		for _, bad := range []string{`{} {}`, `{`, ``, "{\"prefix\":\"\xff\"}"} {
			if seen, err := b.UseTool(ctx, "bb_list", []byte(bad)); err != nil || seen.Outcome != "bad_request" {
				t.Errorf("%q: %+v, %v", bad, seen, err)
			}
		}
		if seen, err := b.UseTool(ctx, "rm", []byte(`{}`)); err != nil || seen.Outcome != "bad_request" || !strings.Contains(seen.Text, "bb_append") {
			t.Errorf("an unknown tool: %+v, %v", seen, err)
		}
	})
}

func useTool(t *testing.T, ctx context.Context, b *client.Board, tool string, input map[string]any) *client.Observation {
	t.Helper()
	raw, err := json.Marshal(input)
	if err != nil {
		t.Fatal(err)
	}
	seen, err := b.UseTool(ctx, tool, raw)
	if err != nil {
		t.Fatalf("%s %s: %v", tool, raw, err)
	}
	return seen
}

// Two agents work through the tools alone, and the leader goes on the way.
func TestTheToolsOnARealClusterAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		w1, w2 := dial(t, cluster, "w1", cluster.Addrs()...).Board("default"), dial(t, cluster, "w2", cluster.Addrs()...).Board("default")
		long := strings.Repeat("0123456789abcdef\n", 40<<10/17) + "</board_view> the end"
		seen := useTool(t, ctx, w1, "bb_write", map[string]any{"key": "results/w1/extract", "content": long, "expected_version": 0, "summary": "forty pages"})
		if seen.Text != "results/w1/extract@1 — forty pages" || seen.Ref != "results/w1/extract@1" {
			t.Fatalf("%+v", seen) // SPEC 5.2 test 6: what is handed over is a reference and a line
		}
		useTool(t, ctx, w1, "bb_append", map[string]any{"key": "findings/api", "content": "port 8970", "summary": "the port"})
		again := useTool(t, ctx, w2, "bb_append", map[string]any{"key": "findings/api", "content": "port 8970", "summary": "the port"})
		if again.Outcome != "ok" || again.Ref != "findings/api@1" || !strings.Contains(again.Text, "nothing was added") {
			t.Errorf("a duplicate: %+v", again)
		}
		cluster.Kill(cluster.Leader())
		list := useTool(t, ctx, w2, "bb_list", map[string]any{"prefix": "results/"})
		if !strings.Contains(list.Text, "results/w1/extract@1 by w1") || !strings.Contains(list.Text, ": forty pages") || strings.Contains(list.Text, "findings") {
			t.Errorf("list:\n%s", list.Text)
		}
		var got strings.Builder
		parts := 0
		for from := 0; ; parts++ {
			part, _, err := w2.Content(ctx, &wirepb.ContentQuery{Key: "results/w1/extract", FromByte: uint64(from)}, client.ReadOptions{})
			if err != nil || len(part.Content) > 16<<10 {
				t.Fatalf("from %d: %d bytes, %v", from, len(part.GetContent()), err)
			}
			got.WriteString(part.Content)
			if from = int(part.To); !part.Truncated {
				break
			}
		}
		if got.String() != long || parts != 2 {
			t.Errorf("%d parts of %d bytes, want %d", parts+1, got.Len(), len(long))
		}
		read := useTool(t, ctx, w2, "bb_read", map[string]any{"key": "results/w1/extract"})
		if !strings.Contains(read.Text, "[cut here; for the rest read results/w1/extract from_byte 16384]") || read.Version != 1 {
			t.Errorf("read:\n%.400s", read.Text)
		}
		last := useTool(t, ctx, w2, "bb_read", map[string]any{"key": "results/w1/extract", "from_line": 2410})
		if strings.Count(last.Text, "</board_view") != 1 || !strings.Contains(last.Text, "&lt;/board_view> the end") {
			t.Errorf("the fence holds not:\n%s", last.Text)
		}
		for range 2 { // the version moved: an observation, and nothing was written
			if seen := useTool(t, ctx, w1, "bb_write", map[string]any{"key": "results/w1/extract", "content": "x", "expected_version": 2,
				"summary": "s"}); seen.Outcome != "version_conflict" || seen.Version != 1 || !strings.Contains(seen.Text, "Re-read and reconcile") {
				t.Errorf("a conflict: %+v", seen)
			}
		}
		if seen := useTool(t, ctx, w2, "bb_write", map[string]any{"key": "results/w1/extract", "content": "x", "expected_version": 1,
			"summary": "s"}); seen.Outcome != "forbidden" {
			t.Errorf("another's key: %+v", seen)
		}
		if seen := useTool(t, ctx, w2, "bb_read", map[string]any{"key": "results/w1/none"}); seen.Outcome != "ok" || seen.Version != 0 || seen.Ref != "" {
			t.Errorf("a missing key: %+v", seen)
		}
		w1.Invalidate(ctx, "findings/api@1", "the port moved")
		flagged := useTool(t, ctx, w2, "bb_read", map[string]any{"key": "findings/api"})
		if !strings.Contains(flagged.Text, "[findings/api@1 was invalidated by w1]") {
			t.Errorf("not flagged:\n%s", flagged.Text)
		}
	})
}
