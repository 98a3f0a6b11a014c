package hint

import "testing"

func TestAWordForWindowsSuitsCmdTooWhereItCan(t *testing.T) {
	for text, want := range map[string]string{
		`facts/a@1`: `facts/a@1`, `C:\ANN~1\a.txt`: `C:\ANN~1\a.txt`, `--as`: `--as`, `-`: `-`, `--`: `--`,
		`fruit/*`: `"fruit/*"`, `it's`: `"it's"`, `@a`: `"@a"`, `007,1kb`: `"007,1kb"`, `-a.b`: `"-a.b"`, `{}`: `"{}"`, `R&D`: `"R&D"`,
		`it’s $5`: `'it’’s $5'`, `%OS%`: `'%OS%'`, `{"a":"it's"}`: `'{"a":"it''s"}'`, `C:\a b\`: `'C:\a b\'`,
		`5$&dir`: "$(\"5`$&dir\")", `5" disk`: `$("5"" disk")`, "a\ndir": "$(\"a`ndir\")",
	} {
		if got := Windows.Quote(text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}

func TestWindowsGetsATranslatedTemplateAndUntouchedArguments(t *testing.T) {
	const reason = "unset RAFTBOARD_AS 'a' @FILE"
	w := New("$reason: the job's and workers' {purge-done '**'}, {why $key}, --if-version '*', @FILE or unset RAFTBOARD_LOOP", reason, "a/*")
	want := reason + `: the job's and workers' raftboard purge "**" --state done, raftboard why "a/*", --if-version "*", "@FILE" or Remove-Item Env:RAFTBOARD_LOOP`
	if got := Windows.word(w, nil); got != want {
		t.Errorf("got %s", got)
	}
}

func TestTheHintOfANodeIsTheSameOnEverySystem(t *testing.T) {
	w := New("{why $key}, or unset RAFTBOARD_LOOP", "a/*")
	if Behind("raftboard why 'a/*', or unset RAFTBOARD_LOOP", w) != w {
		t.Errorf("got %s", Shell(w))
	}
}
