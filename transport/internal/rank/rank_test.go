package rank

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func ranked(query string, n int, texts ...string) (r *Ranking, ids []int) {
	r = New(query)
	for _, text := range texts {
		r.Read([]byte(text))
		r.End(strings.HasPrefix(text, "!"))
	}
	for _, hit := range r.Best(n) {
		ids = append(ids, hit.ID)
	}
	return r, ids
}

func TestWordsMatchHoweverTheyAreWritten(t *testing.T) {
	for _, pair := range [][2]string{
		{"deadlock", "Two DEADLOCKS."}, {"running", "runs"}, {"dying", "dies"}, {"skies", "sky"}, {"capability", "capable"},
		{"cafe", "CAFÉ"}, {"café", "cafe\u0301"}, {"STRASSE", "Straße"}, {"lodz", "Łódź"}, {"istanbul", "İstanbul"}, {"file", "ﬁle"},
		{"ОШИБКА", "«ошибка»"}, {"οδος", "ΟΔΌΣ"}, {"api", "ＡＰＩ"}, {"שלום", "שָׁלוֹם"}, {"हिन्दी", "यह हिन्दी है"}, {"deadlock", "dead\u00adlock"},
		{"header", "parseHTTPHeader"}, {"http", "parse_http_header"}, {"github", "GitHub"}, {"url", "URLs"}, {"init", "__init__"},
		{"e42b", "E42B"}, {"decode", "utf8Decode"}, {"pool", "the pool’s size"}, {"8970", "host:8970"}, {"🔥", "hot🔥"},
		{"死锁", "连接池发生死锁了"}, {"redis", "使用Redis缓存"}, {"データ", "ﾃﾞｰﾀベース"}, {"서버", "서버에서"}, {`"a" AND (b* OR -c`, "c"},
	} {
		for _, p := range [][2]string{pair, {pair[1], pair[0]}} {
			if _, ids := ranked(p[0], 5, "unrelated", p[1]); !slices.Equal(ids, []int{1}) {
				t.Errorf("%q finds %v, and not just %q", p[0], ids, p[1])
			}
		}
	}
}

func TestTheOrderOfHits(t *testing.T) {
	for _, c := range []struct {
		query string
		texts []string
		want  []int
	}{
		{"pool deadlock", []string{"pool x", "pool y", "deadlock z", "deadlock pool"}, []int{3, 2, 0, 1}},
		{"pool", []string{"pool x y z", "pool", "!pool pool"}, []int{1, 0, 2}},
		{"parseHTTPHeader", []string{"parse http header", "parse_http_header", "header x y"}, []int{1, 0, 2}},
		{"what is the limit", []string{"what is it", "rate limit 5", "size limit 6"}, []int{1, 2}},
		{"the who", []string{"rate limit", "WHO"}, []int{1}},
		{"死锁", []string{"锁死", "死锁"}, []int{1}},
		{"锁", []string{"死锁了", "死"}, []int{0}},
		{"lock", []string{"deadlock", "local"}, nil},
		{"oauth", []string{"OAuth2", "we use oauth for all of our many services", "OAuth2Client x", "!oauth"}, []int{1, 0, 2, 3}},
		{"sqlite lock", []string{"sqlite3 lock", "sqlite lock", "other lock"}, []int{1, 0, 2}},
		{"sqlite3", []string{"sqlite2", "sqlite3"}, []int{1}},
		{"db", []string{"db4f09a1", "db20261231", "db2"}, []int{2}},
		{" ?* ", []string{"?*", ""}, nil},
	} {
		if _, ids := ranked(c.query, 10, c.texts...); !slices.Equal(ids, c.want) {
			t.Errorf("%q ranks %q as %v, want %v", c.query, c.texts, ids, c.want)
		}
	}
}

func TestAShortListIsTheStartOfTheWholeOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		texts, n := rapid.SliceOfN(rapid.StringMatching(`!?([b-e] ){0,6}`), 0, 60).Draw(t, "texts"), rapid.IntRange(1, 9).Draw(t, "n")
		_, all := ranked("b c", 100, texts...)
		if _, some := ranked("b c", n, texts...); !slices.Equal(some, all[:min(n, len(all))]) {
			t.Fatalf("%v does not begin %v", some, all)
		}
	})
}

func TestTheSieveLosesNoFormOfAWord(t *testing.T) {
	endings := strings.Fields("s es ed ing ly y ies ied ying e ie bility ble ational ization fulness ency iveness ally ously")
	for root := range strings.FieldsSeq("d l t sk us ag tr happ capa rel gener hop fil sin ear") {
		for _, a := range endings {
			q := parse(root + a)
			for _, b := range endings {
				if word := []byte(root + b); (q.sieve.words[sieveHash(word)] && q.termOf(word) == 0) != (stemOf(root+a) == stemOf(root+b)) {
					t.Errorf("%s%s and %s", root, a, word)
				}
			}
		}
	}
}

func TestASnippetHasTheMatchAndWholeCharacters(t *testing.T) {
	filler := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]string{"pool ", "连接池", "é", "\n", "xxxxxxxxxxxxxxxxxxxx", "ﬁ "}), 0, 200), func(s []string) string { return strings.Join(s, "") })
	rapid.Check(t, func(t *rapid.T) {
		text := filler.Draw(t, "before") + " Deadlocks " + filler.Draw(t, "after")
		r, _ := ranked("pool deadlock", 1, text, "pool", "pool")
		snippet, cut := r.Snippet([]byte(text), 360)
		if !strings.Contains(snippet, "Deadlocks") || !utf8.ValidString(snippet) || len(snippet) > 366 || strings.Contains(snippet, "\n") ||
			cut != (len(text) > 360) || cut != strings.Contains(snippet, "…") {
			t.Fatalf("%q, %v", snippet, cut)
		}
	})
}

// A view asks for passages of as few as 38 bytes, in which both cuts can reach the same space.
func TestAShortSnippetKeepsItsMatchWhereverItsOnlySpaceLies(t *testing.T) {
	for size := 38; size <= 100; size++ {
		for space := range 200 {
			filler := strings.Repeat("/", 200)
			filler = filler[:space] + " " + filler[space:]
			text := filler[:100] + "timeout" + filler[100:]
			r, _ := ranked("timeout", 1, text)
			if snippet, _ := r.Snippet([]byte(text), size); !strings.Contains(snippet, "timeout") {
				t.Fatalf("size %d, space at %d: got %q", size, space, snippet)
			}
		}
	}
}

func TestEscapesAreDecoded(t *testing.T) {
	var d Decoder
	if got := string(d.Text([]byte(` {"a":"caf\u00e9\n\ud83d\udd25 \ud83d\u0041\/"}`))); got != "{\"a\":\"café\n🔥 \ufffdA/\"}" {
		t.Errorf("got %q", got)
	}
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.String().Draw(t, "text")
		value, _ := json.Marshal(text)
		if got := string(d.Text(value)); got != text {
			t.Fatalf("%s gives %q", value, got)
		}
		r, _ := ranked(text, 1, text, string(value)) // no text may make it fail
		r.Snippet([]byte(strings.Repeat(text, 40)), 360)
	})
}

func TestWindowsFindTheSameWordsAsAPlainLoop(t *testing.T) {
	piece := rapid.OneOf(rapid.StringMatching(`[\x00-\x7fé]{0,9}`), rapid.StringMatching(`[_A-Ca-c][a-c0-1]{0,3} `), rapid.Just(strings.Repeat("x", 61)))
	rapid.Check(t, func(t *rapid.T) {
		text := []byte(strings.Join(rapid.SliceOfN(piece, 10, 60).Draw(t, "text"), ""))
		var got, want []any
		fast, plain := splitter{each: func(w []byte, at int) { got = append(got, string(w), at) }}, splitter{each: func(w []byte, at int) { want = append(want, string(w), at) }}
		if rapid.Bool().Draw(t, "sifted") {
			fast.wanted = parse(string(text[:len(text)/3])).sieve
			plain.wanted = fast.wanted
		}
		fast.split(text)
		for i := 0; i < len(text); i++ {
			if classes[text[i]] != 0 {
				i = plain.splitRun(text, i)
			}
		}
		if !slices.Equal(got, want) || fast.length != plain.length {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestUnmatchedWordsAreNamedAsTheyWereTyped(t *testing.T) {
	r, _ := ranked("why do Zebras, SQLite and parseHeader deadlock? Zebras 死锁", 1, "sqlite3 deadlocks", "header")
	if got := r.Unmatched(); !slices.Equal(got, []string{"Zebras", "死锁"}) {
		t.Errorf("got %q", got)
	}
}
