package toolset_test

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestAnInputWithOnePlainMeaningIsAccepted(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, bob *model) {
		ann.call("ok", `claims/a@1`, `bb_write {"key":"claims/a","content":42,"expected_version":"0","summary":"s","cites":[""],"source":"","generation":0}`)
		held := bob.call("ok", `ends in 10m0s.*`+aLease+`.*input:\n  42\n`, `bb_claim {"next":"claims/*","key":"","keys":[],"wait":"5","ttl":0,"wait_for_previous":true}`)
		bob.call("ok", `claims/a@2`, `bb_write {"key":"claims/a","content":"draft","expected_version":1,"summary":"s","generation":"1"}`)
		bob.call("ok", `has 1h30m0s left`, `bb_finish {"lease":%q,"action":"Extend","content":"","results_key":"","cites":[],"retry_after":0,"ttl":"90m"}`, held)
		bob.call("ok", `1 held`, `bb_claims {"pattern":"","status":"","after":""}`)
		ann.call("ok", `claims/a@2`, `bb_view {"patterns":"claims/*","pin":"[\"claims/a\"]","limit_tokens":0}`)
		ann.call("ok", `draft`, `bb_read {"key":"claims/a","from_line":0,"to_line":0,"from_byte":0,"to_byte":0,"limit_bytes":0}`)
		ann.call("ok", ``, `phase_define {"phase":"p"}`)
		ann.call("ok", `completed`, `phase_write {"phase":"p","version_read":"0","data":"{\"n\":9007199254740993}","complete":"true"}`)
		ann.call("ok", `9007199254740993`, `phase_read {"phase":"p"}`)
		ann.call("ok", `f-1 version 1`, `shared_memory {"command":"create","path":"/shared_memory/a","file_text":"x","view_range":[],"old_str":"","insert_line":0,"timeout":0}`)
		ann.call("ok", `1\tx`, `mem_view {"path":"f-1","view_range":[0,0]}`)
		ann.call("ok", `f-1`, `mem_view {"path":"/shared_memory","view_range":[1,100]}`)
	})
}

// A model in strict mode fills in every argument, and Gemini CLI adds one of its own.
func TestNoToolRefusesABlankForAnOptionalArgument(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		blanks := map[string]any{"string": "", "integer": 0, "number": 0, "boolean": false, "array": []any{}, "object": map[string]any{}}
		for _, tool := range toolsOf(t, "all") {
			var schema struct {
				Required   []string
				Properties map[string]struct{ Type string }
			}
			check(json.Unmarshal(tool.InputSchema, &schema))
			input := map[string]any{"wait_for_previous": true}
			for name, p := range schema.Properties {
				input[name] = blanks[p.Type]
			}
			for _, name := range schema.Required {
				delete(input, name)
			}
			text := must(ann.catalog.Call(t.Context(), &ann.Agent, tool.Name, must(json.Marshal(input)))).Text
			if _, why, refused := strings.Cut(text, "schema: "); refused && (len(schema.Required) == 0 || !strings.HasPrefix(why, schema.Required[0]+" is missing")) {
				t.Errorf("%s: %s", tool.Name, text)
			}
		}
	})
}

func TestARefusedInputNamesTheArgumentAndWhatItTakes(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		for call, want := range map[string]string{
			`bb_claim {"key":"claims/a","ttl":0.5}`:                       `ttl is 0.5, and must be at least 1\.`,
			`bb_claim {"key":"claims/a","wait":"soon"}`:                   `wait is "soon", and must be a number\.`,
			`bb_claim {"keys":["claims/a",true]}`:                         `keys\[1\] has a JSON boolean in place of a string\.`,
			`bb_claim {"pattern":"claims/*"}`:                             `unknown field "pattern"; the fields are key, keys, next,`,
			`bb_claim {"key":"claims/a","Key":"claims/b"}`:                `key is given twice`,
			`bb_finish {"lease":"x","action":"done"}`:                     `action is "done", and must be one of complete, fail,`,
			`bb_finish {"lease":"x","action":"complete","content":false}`: `content has a JSON boolean in place of a string`,
			`bb_finish {"lease":"x","action":"complete","content":[]}`:    `content has a JSON array in place of a string`,
			`bb_lock {"paths":"a.go b.go"}`:                               `paths has a JSON string in place of an array`,
			`bb_list {"limit":"5s"}`:                                      `limit is "5s", and must be a number\.`,
			`bb_list {"limit":201}`:                                       `limit is 201, and must be at most 200\.`,
			`bb_read {"key":"draft","from_line":1.5}`:                     `from_line is 1.5, and must be a whole number`,
			`mem_view {"path":"f-1","view_range":[3]}`:                    `view_range needs at least 2 items, and has 1\.`,
			`mem_append {"path":"f-1","text":""}`:                         `text is empty\.`,
			`shared_memory {"command":"view","file_text":"a"}`:            `unknown field "file_text"`,
			`phase_write {"phase":"p","data":"{\"a\":\"\\ud83d\"}"}`:      `data has a JSON string in place of an object`,
		} {
			ann.call("bad_request", want, "%s", call)
		}
	})
}

func TestAPrerequisiteThatIsADigitIsNoBlank(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, ann, _ *model) {
		ann.call("undeclared_namespace", `nothing was posted`, `bb_post {"items":[{"key":"claims/1","text":"t","needs":["0"]}]}`)
	})
}
