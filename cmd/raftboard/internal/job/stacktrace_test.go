package job

import "testing"

func TestAReasonHasTheErrorOfAStackTraceAndOneFrame(t *testing.T) {
	for output, want := range map[string]string{
		"loading\nTraceback (most recent call last):\n  File \"job.py\", line 9, in <module>\n    main()\n" +
			"  File \"job.py\", line 5, in main\n    row[\"a\"]\n    ~~~^^^^^\nKeyError: 'a'\n": `loading | File "job.py", line 5, in main | KeyError: 'a'`,
		"Error: bad row\n    at main (file:///job.mjs:2:9)\n    at async Promise.all (index 0)\n    at file:///job.mjs:4:1\n": "Error: bad row | at main (file:///job.mjs:2:9)",
		"2 rows failed:\n    at noon\n    at night\n": "2 rows failed: | at noon | at night",
	} {
		var end tail
		_, _ = end.Write([]byte(output))
		if got := end.words(nil); got != want {
			t.Errorf("%q\ngives %q\n want %q", output, got, want)
		}
	}
}
