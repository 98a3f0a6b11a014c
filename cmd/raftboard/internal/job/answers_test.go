package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/state"
)

// readAnswers reads an output for the items a and b in pieces, and words what becomes of each.
func readAnswers(t *testing.T, stdout string, ended error) (a, b, logged string) {
	t.Helper()
	reader := newAnswers([]string{"a", "b"}, Log{Show: func(lines []byte) { logged += string(lines) }})
	for piece := range slices.Chunk([]byte(stdout), 7+len(stdout)/100) {
		if _, err := reader.Write(piece); err != nil || len(reader.line) > LongestOutput {
			t.Fatalf("the reader holds %d bytes: %v", len(reader.line), err)
		}
	}
	reader.endLine()
	all, failure := reader.collect(ended)
	word := func(key string) string {
		switch answer, answered := all[key]; {
		case answer.Park:
			return fmt.Sprint("park: ", answer.Err)
		case answer.RetryAfter > 0:
			return fmt.Sprint("after ", answer.RetryAfter, ": ", answer.Err)
		case !answered || answer.Err != nil:
			return fmt.Sprint("fail: ", cmp.Or(answer.Err, failure))
		default:
			return string(answer.Result)
		}
	}
	return word("a"), word("b"), logged
}

func TestEachLineOfABatchDecidesOnlyItsOwnItem(t *testing.T) {
	const flawed, missing = "fail: line 1 of the output ", "fail: the command printed no answer for the item"
	huge := strings.Repeat("x", state.MaxValueBytes)
	for _, c := range []struct{ line, want, logs string }{
		{`{"key":"a","result":{"n": 1.50}}`, `{"n": 1.50}`, ""},
		{"\ufeff" + ` {"result":"é","key":"\u0061"} ` + "\r\n\r\n", `"é"`, ""},
		{`{"key":"a","result":null}`, "null", ""},
		{`{"key":"a","result":false,"error":"","park":false,"retry_after":0}`, "false", ""},
		{`{"key":"a","value":3,"attempt":1,"lease":"x","result":1,"error":null}`, "1", ""},
		{`{"key":"a","input_warnings":["stale"],"input_gaps":{"gone":1},"result":1}`, "1", ""},
		{`{"key":"a","result":1,"usage":7}`, `park: its answer has the field "usage"`, ""},
		{`{"key":"a","error":"no","status":500}`, "fail: no", ""},
		{`{"key":"a","result":1,"error":"no\n\u001b[31mway\u0007"}`, `fail: no way\u0007`, ""},
		{`{"key":"a","result":null,"error":""}`, "fail: the command gave no reason", ""},
		{`{"key":"a","error":{"code":400}}`, `fail: {"code":400}`, ""},
		{`{"key":"a","error":"bad","park":true}`, "park: bad", ""},
		{`{"key":"a","error":"429","retry_after":"2m"}`, "after 2m0s: 429", ""},
		{`{"key":"a","retry_after":1.5}`, "after 1.5s: the command gave no reason", ""},
		{`{"key":"a","error":"429","retry_after":"30"}`, "after 30s: 429", ""},
		{`{"key":"a","error":"bad","retry_after":0,"park":true}`, "park: bad", ""},
		{`{"key":"a","retry_after":"soon"}`, flawed + `has a "retry_after" that`, "soon"},
		{`{"key":"a","park":"no"}`, flawed + `has a "park" that`, "no"},
		{`{"key":"a","park":true,"retry_after":5}`, flawed + "has both", "both"},
		{`{"key":"a","result":1,"error":null,"retry_after":30}`, flawed + `has a "result" beside`, "30"},
		{`{"key":"a","result":1,"park":true}`, flawed + `has a "result" beside`, "park"},
		{`{"key":"a","reslt":1}`, flawed + "has neither", "reslt"},
		{`{"key":"a","msg":"started"}` + "\n" + `{"key":"a","result":1}`, "1", "started"},
		{`{"key":"a","result":1}` + "\n" + `{"key":"a","result":1}`, "1", ""},
		{`{"key":"a","result":1}` + "\n" + `{"key":"a","result":2}` + "\n" + `{"key":"a","result":1}`, "fail: the command printed different answers for the item, in lines 1 and 2", ""},
		{`{"key":"a","result":1,"result":2}`, flawed + `has the field "result" twice`, "twice"},
		{`{"key":"a","result":NaN}`, flawed + "is not valid JSON", "NaN"},
		{`{"key":"a","result":1}{"key":"a","result":1}`, flawed + "is not one JSON object", "line 1"},
		{`{"key":"a","result":"` + "\xff" + `"}`, flawed + "is not UTF-8", `\xff`},
		{`{"key":"a","result":{"n":1,"n":2}}`, "fail: the result is not JSON that a board accepts", ""},
		{`{"key":"a","result":"` + huge + `"}`, "fail: " + errTooLarge.Error(), ""},
		{`{"key":"a","result":"` + strings.Repeat(huge, 17) + `"}`, "fail: " + ErrTooLong.Error(), ""},
		{strings.Repeat(huge, 17), missing + ", and line 1 of the output is longer than", "xxx…"},
		{"started\nloading" + `{"key":"a","result":1}`, "fail: line 2 of the output has text before its JSON object; log to stderr", "loading"},
		{`{"key":"a","result":{"x":1}`, flawed + "ends in the middle of its JSON object", "line 1"},
		{`{"key":"a",result:1}`, flawed + "is not valid JSON (invalid character 'r' looking for beginning of object key", "json.dumps"},
		{`{'key': 'a', 'result': 1}`, missing + `, and line 1 of the output is not valid JSON (invalid character`, "json.dumps"},
		{"loading\n" + `{"key":"a","result":1}`, "1", "loading"},
		{"{\n  \"key\": \"a\",\n  \"result\": 1\n}", missing + ", and line 1 of the output is not one JSON object; print one a line, as jq -c", "line 4"},
		{`{"key":"c","result":1}`, missing + ", and line 1 of the output has a key that is not in this batch", `"c"`},
		{`{"result":1}`, missing + `, and line 1 of the output has no "key"`, "line 1"},
		{"", missing + "; for each line of its input", ""},
	} {
		a, b, logged := readAnswers(t, c.line+"\n"+`{"key":"b","result":2}`, nil)
		if !strings.HasPrefix(a, c.want) || b != "2" || !strings.Contains(logged, c.logs) || c.logs == "" && logged != "" {
			t.Errorf("%.80q gives a %.200q and b %q, and logs %.200q; want %q and %q", c.line, a, b, logged, c.want, c.logs)
		}
	}
}

func TestACrashFailsOnlyTheItemsWithoutAWholeAnswer(t *testing.T) {
	const first, crash = `{"key":"a","result":1}` + "\n", "fail: the command ended with 139"
	if a, b, _ := readAnswers(t, first+`{"key":"b","result":12`, &ExitError{Status: 139}); a != "1" || b != crash {
		t.Errorf("a cut line gives %q and %q", a, b)
	}
	a, b, logged := readAnswers(t, first+`{"key":"b","result":12}`, &ExitError{Status: 139})
	if a != "1" || b != "12" || !strings.Contains(logged, "ended with 139") {
		t.Errorf("a crash after the last answer gives %q and %q, and logs %q", a, b, logged)
	}
}
