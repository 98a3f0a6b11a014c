package hint

import (
	"encoding/json"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/needs"
)

var awkward = []string{"", "plain", "two words", "it's", `"quoted"`, "$HOME", "$key", "$1", "`echo x`", "a;b", "*", "#1", "a#1", "~", "a\nb", `a\b`,
	"{key}", "{status}", "[x]", "raftboard purge", "--as", "a?b&c=d+e%41", "é", "a with b"}

func TestAShellReadsAnArgumentAsItWas(t *testing.T) {
	needs.Unix(t, "it passes a script to sh")
	board := func(_ string, wanted Flags) string {
		if wanted != Actions["claim"].Flags {
			t.Errorf("an argument changed the wanted flags to %b", wanted)
		}
		return " -b other"
	}
	for _, text := range awkward {
		line := POSIX.word(New("{claim $key $more}", text, text), board)
		got, err := exec.Command("sh", "-c", `raftboard() { printf '[%s]' "$@"; }; `+line).Output()
		if want := "[claim][-b][other][" + text + "][" + text + "]"; err != nil || string(got) != want {
			t.Errorf("%s gave %s: %v", line, got, err)
		}
	}
}

func TestAServerReadsAnArgumentAsItWas(t *testing.T) {
	for _, text := range awkward {
		path, err := url.Parse(strings.TrimPrefix(HTTP(New("{why $key}", text)), "GET "))
		if err != nil || path.Path != "/why/"+text {
			t.Errorf("%q in a path became %v: %v", text, path, err)
		}
		query, err := url.Parse(strings.TrimPrefix(HTTP(New("{who-read $key}", text)), "GET "))
		if err != nil || query.Query().Get("ref") != text {
			t.Errorf("%q in a query became %v: %v", text, query, err)
		}
		var body struct{ Key string }
		route := HTTP(New("{claim $key}", text))
		if err := json.Unmarshal([]byte(strings.TrimPrefix(route, "POST /claims with ")), &body); err != nil || body.Key != text {
			t.Errorf("%q in a body became %s: %v", text, route, err)
		}
	}
}

func TestAnArgumentInASentenceStaysAsItIs(t *testing.T) {
	for _, text := range awkward {
		w := New("$reason, $key: {schema}, $reason", text, "k")
		if shell, http := Shell(w), HTTP(w); shell != text+", k: raftboard schema, "+text || http != text+", k: GET /schema, "+text {
			t.Errorf("%q gave %q and %q", text, shell, http)
		}
	}
}

func TestEveryActionCanBeWordedForAShellAndForHTTP(t *testing.T) {
	for name := range Actions {
		if w := New("{"+name+" $key}", "k"); Shell(w) == "" || HTTP(w) == "" {
			t.Errorf("%s gives %q and %q", name, Shell(w), HTTP(w))
		}
	}
}

func TestAnOptionalPartNeedsItsWord(t *testing.T) {
	w := New("{transcript-begin $desk $thread}", "", 7)
	if shell, http := Shell(w), HTTP(w); shell != "raftboard transcript show --accept --thread 7" || http != "GET /transcript and POST /transcript/accept, thread=7" {
		t.Errorf("got %q and %q", shell, http)
	}
}

func TestARouteNeverDropsWhatTheCommandSays(t *testing.T) {
	if got := HTTP(New("{claims --reclaimable}")); got != "raftboard claims --reclaimable" {
		t.Error(got)
	}
}

func TestDataThatDoesNotMatchItsTextIsIgnored(t *testing.T) {
	r := Set(&boardpb.Result{}, New("{why $key}", "k"))
	if got := HTTPFor(r.Hint, r.HintWording); got != "GET /why/k" {
		t.Errorf("with matching data: %q", got)
	}
	for text, w := range map[string]*boardpb.Wording{"a replaced hint": r.HintWording, "raftboard pin k": New("{pin k}"), "raftboard why k": New("{why $key}"), "raftboard list": nil} {
		if got := HTTPFor(text, w); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}
