package backlogfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"raftboard/cmd/raftboard/internal/spool"
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

func template(t testing.TB, text string) Template {
	t.Helper()
	key, err := ParseTemplate(text)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func itemsOf(f *File) (items []*boardpb.Item) {
	for i := range f.Len() {
		item, err := f.Item(i)
		if err != nil {
			panic(err)
		}
		items = append(items, item)
	}
	return items
}

func TestATableGivesTheSameValuesHoweverItWasSaved(t *testing.T) {
	const plain = "id,name,n\n007,Zoë,1\nb,\"x, y\",2\n"
	encode := func(e encoding.Encoding) string {
		text, err := e.NewEncoder().String(plain)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	for name, text := range map[string]string{
		"plain":              plain,
		"BOM and CRLF":       "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"CR":                 strings.ReplaceAll(plain, "\n", "\r"),
		"UTF-16":             encode(unicode.UTF16(unicode.BigEndian, unicode.UseBOM)),
		"UTF-32":             encode(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)),
		"semicolons":         "id;name;n\n007;Zoë;1\nb;x, y;2",
		"quoted semicolons":  "\"id\";\"name\";\"n\"\n\"007\";Zoë;1\nb;x, y;2",
		"tabs":               "id\tname\tn\n007\tZoë\t1\nb\tx, y\t2\n",
		"Markdown":           "| id | name | n |\n|---|:--|--:|\n| 007 | Zoë | 1 |\n| b | x, y | 2 |\n",
		"short hyphens":      "| id | name | n |\n|-|:-| - |\n| 007 | Zoë | 1 |\n| b | x, y | 2 |\n",
		"sep line":           "sep=:\nid:name:n\n007:Zoë:1\nb:x, y:2\n",
		"title":              "Backlog\n" + plain,
		"padded title":       "Backlog,,\nExported,today,\n,,\n" + plain,
		"title with a comma": "Backlog, March\nid;name;n\n007;Zoë;1\nb;x, y;2",
		"empty rows":         "\nid,name,n\n\n007,Zoë,1\n,,\n \nb,\"x, y\",2\n\n",
		"empty columns":      ",id,name,n,\n,007,Zoë,1,\n,b,\"x, y\",2,,\n",
		"CR twice":           strings.ReplaceAll(plain, "\n", "\r\r\n"),
		"end mark":           plain + "\x1a",
		"spaced quotes":      "\"id\", \"name\", \"n\"\n\"007\", \"Zoë\", 1\nb, \"x, y\", 2\n",
		"spaces":             "id, name, n\n007, Zoë, 1\nb, \"x, y\", 2\n",
	} {
		for _, key := range []string{"c/{ID}", "c/{@row}"} {
			f, err := Read(strings.NewReader(text), Options{Name: "a.csv", Key: template(t, key)})
			if err != nil || len(itemsOf(f)) != 2 || string(itemsOf(f)[0].Value) != `{"id":"007","name":"Zoë","n":"1"}` ||
				string(itemsOf(f)[1].Value) != `{"id":"b","name":"x, y","n":"2"}` {
				t.Errorf("%s, %s: %v, %v", name, key, f, err)
			}
		}
	}
}

type example struct {
	text, key string
	opts      Options
	want      string
}

func (e example) read(t testing.TB) (*File, error) {
	e.opts.Key = template(t, cmp.Or(e.key, "c/{id}"))
	return Read(strings.NewReader(e.text), e.opts)
}

func goodFiles() []example {
	needs, table := Options{NeedsFrom: []string{"after"}}, Options{Format: CSV}
	return []example{
		{text: "", want: ""},
		{text: "id,p\na,NaN\n", opts: Options{PriorityFrom: "p"}, want: `2 c/a {"id":"a","p":"NaN"}`},
		{text: "id,p\na,High\nb,No priority\n", opts: Options{PriorityFrom: "p"}, want: `2 c/a {"id":"a","p":"High"} p3 | 3 c/b {"id":"b","p":"No priority"}`},
		{text: "PAR1\n", key: "c/{line}", want: `1 c/PAR1 "PAR1"`},
		{text: "id\tt\n1\t\"a\n2\tb\"\n", opts: Options{Quoting: QuotingNone}, want: `2 c/1 {"id":"1","t":"\"a"} | 3 c/2 {"id":"2","t":"b\""}`},
		{text: "id\tt\n1\t\"a\n2\tb\"\n", opts: Options{Quoting: QuotingStandard}, want: `2 c/1 {"id":"1","t":"a\n2\tb"}`},
		{text: "id\tt\n1\t\"if x:\n\t\ty\"\n", want: `2 c/1 {"id":"1","t":"if x:\n\t\ty"}`},
		{text: "id,t\na,\"Dear Bo\nwell, yes\"\nb,\"x, y\"\n", want: `2 c/a {"id":"a","t":"Dear Bo\nwell, yes"} | 4 c/b {"id":"b","t":"x, y"}`},
		{text: "by\nA, B\nC; D\n", key: "c/{@row}", opts: Options{Delimiter: "\n"}, want: `2 c/1 {"by":"A, B"} | 3 c/2 {"by":"C; D"} | line 1 names the columns: "by"`},
		{text: `{"n":2,"my data":[{"id":1},{"id":2}]}`, key: "c/{@row}",
			want: `1 c/1 {"n":2,"my data":[{"id":1},{"id":2}]} | the whole file is one row; --rows-from ` + hint.Quote("my data") + ` posts the elements of that array instead (2)`},
		{text: "{\"a\": {\"b\": [\n{\"id\": 1},\n{\"id\": 2}]}}\n{\"a\":{\"b\":[]}}", opts: Options{RowsFrom: "a.b"}, want: `2 c/1 {"id":1} | 3 c/2 {"id":2}`},
		{text: "{}\n{ }\n", key: "c/{@hash}",
			want: `1 c/44136fa355b3678a1146ad16 {} | rows that equal an earlier one get its key, so they are posted once (1, the first in line 2); {@row} in --key keeps them apart`},
		{text: `{"meta":{"ID":"a/0","l":[0,"P2"]}}` + "\n" + `{"meta.id":"b"}`, key: "c/{meta.id}", opts: Options{PriorityFrom: "meta.l.1"},
			want: `1 c/a/0 {"meta":{"ID":"a/0","l":[0,"P2"]}} p2 | 2 c/b {"meta.id":"b"}`},
		{text: `[{"id":"b","after":[{"issue_id":"b","depends_on_id":"a"},{"task":7},{"id":"e","type":"related"}]}]`, opts: needs,
			want: `1 c/b {"id":"b","after":[{"issue_id":"b","depends_on_id":"a"},{"task":7},{"id":"e","type":"related"}]} [c/a c/7] | ` +
				`links of the types related, discovered-from and parent-child block nothing, so they are not needs (1, the first in line 1)`},
		{text: "a b/c.go\r\n\n007\n", key: "c/{@row}", want: `1 c/1 "a b/c.go" | 3 c/2 "007"`},
		{text: "[draft] a\n", key: "c/{@row}", want: `1 c/1 "[draft] a"`},
		{text: "abc\n", key: "c/{line:hash}", want: `1 c/ba7816bf8f01cfea414140de "abc"`},
		{text: "{ }", key: "c/{@hash}", want: `1 c/44136fa355b3678a1146ad16 {}`},
		{text: "\xe8\n", key: "c/{@row}", opts: Options{Encoding: "windows-1250"}, want: `1 c/1 "č"`},
		{text: "[\n {\"ID\": 12345678901234567890,\n \"x\": 1.10},\n {\"id\": \"b\"}]",
			want: `2 c/12345678901234567890 {"ID":12345678901234567890,"x":1.10} | 4 c/b {"id":"b"}`},
		{text: "[1]\n[2]\n", key: "c/{@row}", want: `1 c/1 [1] | 2 c/2 [2]`},
		{text: "Job ID,t\na,\"1\n\"\"2\"\"\"\nb,5\" disk\n", key: "c/{job_id}",
			want: `2 c/a {"Job ID":"a","t":"1\n\"2\""} | 4 c/b {"Job ID":"b","t":"5\" disk"}`},
		{text: "id,t\na,1;2;3\nb,1;2;3\nc,1;2;3\n", key: "c/{@row}", opts: table,
			want: `2 c/1 {"id":"a","t":"1;2;3"} | 3 c/2 {"id":"b","t":"1;2;3"} | 4 c/3 {"id":"c","t":"1;2;3"} | line 1 names the columns: "id, t"`},
		{text: "a \n", key: "c/{line}", want: `1 c/a "a " | line 1 starts or ends with white space, which stays in the value`},
		{text: ",id,x,x\n0,a,1,2\n", want: `2 c/a {"column_1":"0","id":"a","x":"1","x_4":"2"} | column 4 repeats the name "x" and is stored as "x_4"`},
		{text: "id,x\na\n", opts: Options{PadRows: true}, want: `2 c/a {"id":"a","x":""}`},
		{text: `"C:\new\table"`, key: "c/{@row}", opts: Options{Format: Lines}, want: `1 c/1 "\"C:\\new\\table\""`},
		{text: "\"a\"\n\"b\"\n", key: "c/{line}", opts: Options{Format: JSONLines}, want: `1 c/a "a" | 2 c/b "b"`},
		{text: "[1] A footnote\n\ufeffjoined\n", key: "c/{@row}", want: `1 c/1 "[1] A footnote" | 2 c/2 "joined"`},
		{text: "[1, 2]", key: "c/{@row}", want: `1 c/1 1 | 1 c/2 2`},
		{text: "id\tt\na\t\"To be\"\nb\t\"Or not\" he said\n", opts: Options{Quoting: QuotingNone},
			want: `2 c/a {"id":"a","t":"\"To be\""} | 3 c/b {"id":"b","t":"\"Or not\" he said"}`},
		{text: "id\tt\na\tHe said \"no\"\n", want: `2 c/a {"id":"a","t":"He said \"no\""}`},
		{text: "\"id\"\t\"t\"\n\"a\"\t\"To be\"\n", want: `2 c/a {"id":"a","t":"To be"}`},
		{text: "| id | t | n |\n|--|--|--|\n| a | \"x\" \\| y | |\n", want: `3 c/a {"id":"a","t":"\"x\" | y","n":""}`},
		{text: "a,  d \n", opts: Options{Columns: []string{"id", " t"}}, want: `1 c/a {"id":"a","t":"  d "}`},
		{text: "id\n\"a\nb\"\n", key: "c/{id:hash}", want: `2 c/7e18f737311b2dc3b2f269dd {"id":"a\nb"}`},
		{text: "id,t\na,\"Hello\nDear Ann, hi\"\n", want: `2 c/a {"id":"a","t":"Hello\nDear Ann, hi"}`},
		{text: "id,n\nDune,\n1984,7\n", want: `2 c/Dune {"id":"Dune","n":""} | 3 c/1984 {"id":"1984","n":"7"}`},
		{text: "\xff\xfea\x00\r\x00\x0a\x4e\r\x00", key: "c/{@row}", want: `1 c/1 "a" | 2 c/2 "上"`},
		{text: "id;t\na;x\n", key: "c/{@row}", opts: Options{Name: "a.tsv"}, want: `2 c/1 {"id":"a","t":"x"} | line 1 names the columns: "id, t"`},
		{text: "t\na,x\nb,y\n", key: "c/{@row}", opts: Options{Name: "a.tsv"}, want: `2 c/1 {"t":"a,x"} | 3 c/2 {"t":"b,y"} | line 1 names the columns: "t"`},
		{text: "id,t \na, x \n", want: `2 c/a {"id":"a","t":" x "}`},
		{text: "|id|t|\n|--|--|\n|-|-|\n", key: "c/x{id}", want: `3 c/x- {"id":"-","t":"-"}`},
		{text: "sep=;\nx;y\na;1\n", opts: Options{Columns: []string{"id", "n"}, HeaderLine: 1}, want: `3 c/a {"id":"a","n":"1"}`},
		{text: "[1]\n[2]\n", key: "c/{@row}", opts: Options{Name: "a.json", Format: JSONLines}, want: `1 c/1 [1] | 2 c/2 [2]`},
		{text: "id|t\n-|-\n", key: "c/x{id}", opts: Options{StrayRows: StrayKeep}, want: `2 c/x- {"id":"-","t":"-"}`},
		{text: "id,t\na,\"1\r2\r3\r4\"\n", want: `2 c/a {"id":"a","t":"1\r2\r3\r4"}`},
		{text: "\ufeffid,t\na,1\n\ufeff\"id\",T\nb,2\nTotal,3\n", opts: Options{StrayRows: StraySkip},
			want: `2 c/a {"id":"a","t":"1"} | 4 c/b {"id":"b","t":"2"} | --stray-rows skips rows (2, the first in line 3)`},
		{text: "id,t\nid,t\n", opts: Options{StrayRows: StrayKeep}, want: `2 c/id {"id":"id","t":"t"}`},
		{text: "What is 2 plus 2?;4\nAnd 3, then?;5\n", key: "c/{a}", opts: Options{Columns: []string{"q", "a"}},
			want: `1 c/4 {"q":"What is 2 plus 2?","a":"4"} | 2 c/5 {"q":"And 3, then?","a":"5"}`},
		{text: "Title\nx,y\na,1\n", opts: Options{Columns: []string{"id", "n"}, HeaderLine: 2}, want: `3 c/a {"id":"a","n":"1"}`},
		{text: "id,2024\na,1\n", want: `2 c/a {"id":"a","2024":"1"}`},
		{text: "id,2024\na,1\n", key: "c/{@row}", opts: Options{HeaderLine: 1}, want: `2 c/1 {"id":"a","2024":"1"}`},
		{text: "Order no.,Done?,Q1\na,b,c\n", key: "c/{@row}", opts: table,
			want: `2 c/1 {"Order no.":"a","Done?":"b","Q1":"c"} | line 1 names the columns: "Order no., Done?, Q1"`},
		{text: "\xcf\xf0\xe8\xe2\xe5\xf2\n", key: "c/{@row}", opts: Options{Encoding: "windows-1251"}, want: `1 c/1 "Привет"`},
		{text: "a\x00\n\x00", key: "c/{@row}", opts: Options{Encoding: "utf-16le"}, want: `1 c/1 "a"`},
		{text: strings.Repeat("title\n", 200) + "id\na\n", opts: Options{HeaderLine: 201}, want: `202 c/a {"id":"a"}`},
		{text: "id,p\na,0.0\nb,\n", opts: Options{PriorityFrom: "P"}, want: `2 c/a {"id":"a","p":"0.0"} p0 | 3 c/b {"id":"b","p":""}`},
		{text: "id;after\na;b, x/y,\nb;['q']\n", opts: needs,
			want: `2 c/a {"id":"a","after":"b, x/y,"} [c/b x/y] | 3 c/b {"id":"b","after":"['q']"} [c/q]`},
		{text: "id,after,for\na,b,ann\n", want: `2 c/a {"id":"a","after":"b","for":"ann"}`},
		{text: "id,n,then\na,b,\"p-*; x/**, b\"\nb,,\n", opts: Options{NeedsFrom: []string{"n"}, AfterFrom: []string{"then"}},
			want: `2 c/a {"id":"a","n":"b","then":"p-*; x/**, b"} [c/b] after [c/p-* x/** c/b] | 3 c/b {"id":"b","n":"","then":""}`},
		{text: `{"id":8,"then":[7,"c/*"]}` + "\n" + `{"id":7,"then":null}`, key: "c/{@row}", opts: Options{AfterFrom: []string{"then"}},
			want: `1 c/1 {"id":8,"then":[7,"c/*"]} after [c/2 c/*] | 2 c/2 {"id":7,"then":null}`},
		{text: "id,who\na,nan\nb,NaN\nc, @Bo\n", opts: Options{AssigneeFrom: "who"},
			want: `2 c/a {"id":"a","who":"nan"} for nan | 3 c/b {"id":"b","who":"NaN"} | 4 c/c {"id":"c","who":" @Bo"} for bo | ` +
				`names have neither capitals nor a leading @, so a cell such as @Ann assigns its row to ann (1, the first in line 4)`},
		{text: `{"id":1,"by":{"login":"ann"}}` + "\n" + `{"id":2,"by":null}` + "\n" + `{"id":3,"by":{"login":null}}`, opts: Options{AssigneeFrom: "by.login"},
			want: `1 c/1 {"id":1,"by":{"login":"ann"}} for ann | 2 c/2 {"id":2,"by":null} | 3 c/3 {"id":3,"by":{"login":null}}`},
		{text: `{"id":8,"after":[7]}` + "\n" + `{"id":7}`, key: "c/{@row}", opts: needs, want: `1 c/1 {"id":8,"after":[7]} [c/2] | 2 c/2 {"id":7}`},
	}
}

// describe is the whole items and the notes of a file, or its fault.
func describe(f *File, err error) string {
	if err != nil {
		return err.Error()
	}
	defer f.Close()
	var rows []string
	for i, item := range itemsOf(f) {
		row := fmt.Sprintf("%d %s %s", f.Line(i), item.Key, item.Value)
		if item.Priority != nil {
			row += fmt.Sprint(" p", *item.Priority)
		}
		if len(item.Needs) > 0 {
			row += fmt.Sprint(" ", item.Needs)
		}
		if len(item.After) > 0 {
			row += fmt.Sprint(" after ", item.After)
		}
		if item.Assignee != "" {
			row += " for " + item.Assignee
		}
		rows = append(rows, row)
	}
	return strings.Join(append(rows, f.Notes...), " | ")
}

func TestRowsBecomeItems(t *testing.T) {
	for _, e := range goodFiles() {
		f, err := e.read(t)
		if err != nil {
			t.Errorf("%q: %v", e.text, err)
			continue
		}
		if got := describe(f, nil); got != e.want {
			t.Errorf("%q:\n got %s\nwant %s", e.text, got, e.want)
		}
	}
}

func badFiles() []example {
	needs, table := Options{NeedsFrom: []string{"after"}}, Options{Format: CSV}
	return []example{
		{text: "id,t\na,\xcf\xf0\xe8\xe2\xe5\xf2\n", want: "line 2: the text is not valid UTF-8"},
		{text: strings.Repeat("é\r\n", pieceBytes) + "\xe9", want: "line 65537: the text is not valid UTF-8"},
		{text: "\xff\xfea\x00\n\x00\x3d\xd8b\x00", want: "line 2: the text is not valid UTF-16LE"},
		{text: `"C:\new\table"`, key: "c/{@row}", opts: Options{Name: "a.txt"}, want: "line 1: the input is ambiguous: it could be JSON Lines"},
		{text: "[1,2]\n", key: "c/{@row}", opts: Options{Name: "a.jsonl"}, want: "line 1: the file is ambiguous: its only line is an array"},
		{text: "```\na\n```\n", key: "c/{@row}", want: "line 1: the text is in a Markdown code fence"},
		{text: "{\"id\":1}\n{\"id\":NaN}", want: "line 2: the text is not valid JSON: it has NaN"},
		{text: "id\tt\na\t\"To be\"\nb\t\"Or not\" he said\n", want: "line 3: a cell starts with a quote"},
		{text: "id\tt\na\t\"To be\"\n", want: "line 2: the file is ambiguous: a cell is in quotes that it does not need"},
		{text: "id,t\na,\"To be\"\nb,He said \"no\"\n", want: "line 2: the file is ambiguous: a cell is in quotes, but line 3"},
		{text: "id,x\na\n", want: "line 2: the row has 1 of the 2 cells that the header in line 1 has"},
		{text: "id,t,\na,x,y,\n", want: "line 2: the row has 4 cells"},
		{text: "id,t\na,1\nid,t\n", want: "line 3: the row repeats the names"},
		{text: "id,t\na,1\n", opts: Options{Columns: []string{"ID", "t"}}, want: "line 1: the row repeats the names"},
		{text: "id,t\na,1\nTotal,1\n", want: "line 3: the row looks like totals"},
		{text: "id,t\n,kg\na,1\n", key: "c/{@row}", opts: table, want: "line 2: the row looks like units"},
		{text: "What is 2 plus 2?,four\nAnd 3?,five\n", key: "c/{@row}", opts: table, want: "line 1: the first row may be data and not a header, because it has a sentence"},
		{text: "Title\n\napples,4\npears,5\n", key: "c/{@row}", opts: table, want: "line 3: the first row may be data and not a header, because it has a number"},
		{text: "http://a\nhttp://b\n", key: "c/{@row}", opts: table, want: "line 1: the first row may be data and not a header, because it has an address"},
		{text: "Who,,What,\nid,name,n,t\na,b,1,2\n", key: "c/{@row}", opts: table, want: "line 1: the file is ambiguous: this line leaves columns without a name"},
		{text: "name,t\na,1\nid,2\nb,3\n", want: "line 2: the file is ambiguous: this line looks like a row"},
		{text: "n;Price, EUR\na;1,5\n", key: "c/{@row}", opts: table, want: "line 1: the file is ambiguous: both ',' and ';'"},
		{text: "id,t\ra,\"1\n2\"\r", want: "line 1: the line has a carriage return"},
		{text: "Why?,\nFrance,Paris\nItaly,Rome\n", key: "c/{@row}", opts: table, want: "line 1: the file is ambiguous: the lines above line 2"},
		{text: "cmd\n\"cut -d, a\"\nls|wc\nps|head\n", key: "c/{@row}", opts: table, want: `line 1: the file is ambiguous: "cmd" may be`},
		{text: "id\ttext\n1\t\"To be\" he said\n2\tb\n", key: "c/{@row}", want: "line 1: the input could be a table"},
		{text: strings.Repeat("a,b\n", 20) + "c\n", key: "c/{@row}", want: "line 1: the input could be a table"},
		{text: "id\tt\n1\t\"Hello\n2\tb\t\n3\tsaid \"\"no\"\" then\"\n", want: "line 2: the file is ambiguous: a quote opens"},
		{text: "id\tt\n1\t\"To \"\"be\"\"\"\n2\t5\" disk\n", want: "line 2: the file is ambiguous: a cell is in quotes, but line 3"},
		{text: "id\tt\n1\t\"so long\n\n2\tb\textra\n3\tpipe 2\"\n", want: "line 2: the file is ambiguous: a quote opens"},
		{text: "images/cat.jpg,cat\nimages/dog.jpg,dog\n", key: "c/{@row}", opts: table, want: "line 1: the first row may be data and not a header, because it has an address"},
		{text: "ann,open\nbob,done\ncy,open\n", key: "c/{@row}", opts: table, want: "line 1: the first row may be data and not a header, because it has the same cell as line 3"},
		{text: "| id |\n|--|\n| a |\n\n| k |\n|--|\n", want: "line 6: a second Markdown table"},
		{text: "id | t\n:-: | -\na | 1\n", key: "c/{id:hash}", want: "line 2: the row looks like a line below the header"},
		{text: "id,text\n--,----\na,1\n", want: "line 2: the row looks like a line below the header"},
		{text: "| id |\n|-|\n| a |\n\n| k |\n|-|\n", want: "line 6: a second Markdown table"},
		{text: "Title\n\na,1\nb,2\n", opts: Options{Columns: []string{"id", "n"}, HeaderLine: 2}, want: "line 2: --header-line names a blank line"},
		{text: "[{},{}]\n[{}]\n", key: "c/{@row}", opts: Options{Name: "a.json"}, want: "line 2: more JSON follows the array"},
		{text: "[{},{}]\n[{}]\n", key: "c/{@row}", opts: Options{Format: JSON}, want: "line 2: more JSON follows the array"},
		{text: "id\na\n", opts: Options{HeaderLine: 3}, want: "the input ends above line 3"},
		{text: "id\na\n", opts: Options{HeaderLine: 9}, want: "the input ends above line 9"},
		{text: "id\na\n\na\n", want: "line 4: the key c/a is also the key of line 2"},
		{text: "id\na b\n", want: `line 2: "c/a b" is not a valid key`},
		{text: "id,x\n,1\n", want: `line 2: the key needs the column "id"`},
		{text: "name;x\na;1\n", want: `line 1: there is no column "id"; the columns are "name, x"`},
		{text: strings.Repeat("title\n", 200) + "id\na\n", want: `line 1: there is no column "id"`},
		{text: "Id,ID\na,b\n", want: "line 1: two columns"},
		{text: "id,x\na,1,2\n", want: "line 2: the row has 3 cells"},
		{text: "id,x\na,\"1\nb,2\nc,\"3\"\n", want: "line 2: a cell starts with a quote"},
		{text: "id,x\na" + strings.Repeat(",", maxColumns), want: "line 2: the row has more than"},
		{text: "id,p\na,10\n", opts: Options{PriorityFrom: "p"}, want: `line 2: the priority "10"`},
		{text: "a,b\n1,2\n", key: "c/{@row}", want: "line 1: the input could be a table"},
		{text: "id,x\na,é\nb,\xe9\n", want: "line 3: the text is not valid UTF-8"},
		{text: "a\x00b\x00", want: "line 1: the text has a NUL"},
		{text: "PK\x03\x04", want: "the workbook is cut off"},
		{text: "{\"id\":1}\n{\"id\":2\n{\"id\":3}\n", want: "line 2: the text is not valid JSON"},
		{text: "{\"id\":1}\n{\"id\":\n{\"id\":3}\n", want: "line 2: the text is not valid JSON: it ends inside a value"},
		{text: "{\"id\":1}\n]\n{\"id\":3}\n", want: "line 2: the text is not valid JSON"},
		{text: "[{\"id\":1},\n{\"id\":2}", want: "line 2: the text is not valid JSON"},
		{text: "007\n", key: "c/{@row}", opts: Options{Format: JSONLines}, want: "line 1: the line is not one JSON value"},
		{text: "1 2\n", key: "c/{@row}", opts: Options{Format: JSONLines}, want: "line 1: the line is not one JSON value"},

		{text: "id\ttext\n1\t\"so long\n2\tb\n3\ta pipe of 2\"\n", want: "line 2: the file is ambiguous: a quote opens a cell of several lines"},
		{text: "id,text\n1,\"so long\n2,b\n3,a pipe of 2\"\n", want: "line 2: the file is ambiguous: a quote"},
		{text: "id\ttext\n1\t\"x\n", opts: Options{Quoting: QuotingStandard}, want: "line 2: a cell starts with a quote"},
		{text: "authors\nSmith; Jones\nLee; Park\n", key: "c/{@row}", opts: Options{Format: CSV}, want: `line 1: the file is ambiguous: "authors" may be`},
		{text: "authors\nSmith, Jones\nLee, Park\n", key: "c/{@row}", opts: Options{Format: CSV}, want: `line 1: the file is ambiguous: "authors" may be`},
		{text: "tags\na|b\nc|d\n", key: "c/{@row}", opts: Options{Format: CSV}, want: `line 1: the file is ambiguous: "tags" may be`},
		{text: "id,x,y\na,1,2\nb,1", want: "line 3: the file ends after 2 of the row's 3 cells"},
		{text: "{\"id\":1}\n{\"id\":\"a", want: "line 2: the text is not valid JSON: it ends inside a value"},
		{text: "[{\"id\":1},\n]", key: "c/{@row}", want: "line 1: the text is not valid JSON: it has a trailing comma"},
		{text: "[[1 2]]", key: "c/{@row}", want: "line 1: the text is not valid JSON"},
		{text: `{"data":{"id":1}}`, opts: Options{RowsFrom: "data"}, want: `line 1: the JSON has no array "data"`},
		{text: "id\na\n", opts: Options{Sheet: "a"}, want: "--sheet does not apply to the format csv"},
		{text: "{\"t\":1,\"x\":1}\n{\"t\":1,\"x\":2}", key: "c/{t:hash}", want: "line 2: the key c/"},
		{text: `{"id":1,"after":[{"a":2,"b":3}]}`, opts: needs, want: "line 1: no field of the need"},
		{text: "PAR1\x15\x04\x15\x00PAR1", want: "the input is a Parquet file"},
		{text: "\x28\xb5\x2f\xfd\x04", want: "the input is compressed with zstd"},
		{text: "{\"id\":1,\n\"id\":2}", want: "line 2: a board cannot store"},
		{text: "{\"id\":1}\n{}", want: `line 2: there is no column "id"`},
		{text: "id,who\na,Ann Lee\n", opts: Options{AssigneeFrom: "who"}, want: `line 2: the row is for "Ann Lee", which is no name`},
		{text: "id,who\na,José\n", opts: Options{AssigneeFrom: "who"}, want: `line 2: the row is for "José", which is no name: holds '\u00e9'`},
		{text: "{\"id\":\u00a01}", want: "line 1: the text is not valid JSON: it has a no-break space"},
		{text: "id,then\na,p-*\n", key: "c/{id:hash}", opts: Options{AfterFrom: []string{"then"}}, want: `line 2: the row comes after "p-*", but --key`},
		{text: "then\np-*\n", key: "c/{@row}", opts: Options{AfterFrom: []string{"then"}}, want: `line 2: the row comes after "p-*", but --key`},
		{text: "id,then\na,p *\n", opts: Options{AfterFrom: []string{"then"}}, want: `line 2: the row comes after "c/p *", which is not a valid pattern`},
		{text: "id,then\na,1\n", key: "c/{@row}", opts: Options{AfterFrom: []string{"then"}}, want: `line 2: the row comes after "1", but no row`},
		{text: "id,after\na,p-*\n", opts: needs, want: `line 2: the row needs "c/p-*", which is not a valid key`},
		{text: `{"id":1}`, opts: needs, want: `there is no column "after"`},
		{text: "id,after\na,1\n", key: "c/{@row}", opts: needs, want: `line 2: the row needs "1", but no row`},
		{text: "id,after\na,\na,\nb,a\n", key: "c/{@row}", opts: needs, want: `line 4: the row needs "a", which is the id of both line 2 and line 3`},
	}
}

func TestAFaultIsReportedWithItsLineAndANextStep(t *testing.T) {
	for _, e := range badFiles() {
		var fault *Error
		if _, err := e.read(t); !errors.As(err, &fault) || !strings.HasPrefix(err.Error(), e.want) || fault.Hint == "" {
			t.Errorf("%.60q: got %v, want %s", e.text, err, e.want)
		}
	}
}

func TestAHintNamesARemedyThatSuitsTheFile(t *testing.T) {
	for _, e := range []example{
		{text: "| id |\n|--|\n| a|b |\n", want: `write \| for`},
		{text: "Title\n\na,1\nb,2\n", key: "c/{@row}", opts: Options{Format: CSV}, want: "--columns a,b, and if line 1 is a title, also add --header-line 1;"},
		{text: "id,t\na,caf\xe9\nb,\xc3\xa9\n", want: "--encoding windows-1252"},
		{text: "id,t\na,café\nb,caf\xe9\n", want: "line 2 is UTF-8"},
		{text: "\ufeffid,t\nb,caf\xe9\n", opts: Options{Encoding: "windows-1252"}, want: "line 1 is UTF-8"},
	} {
		_, err := e.read(t)
		if fault, is := errors.AsType[*Error](err); !is || !strings.Contains(fault.Hint, e.want) {
			t.Errorf("%q: %#v, want a hint with %s", e.text, err, e.want)
		}
	}
}

func TestInputIsAcceptedUpToEachLimitAndRefusedBeyondIt(t *testing.T) {
	for lim, want := range map[limits]string{
		{fileBytes: 4, itemBytes: 12, rows: 2}: "<nil>",
		{fileBytes: 3, itemBytes: 12, rows: 2}: "the input is larger than 3 bytes",
		{fileBytes: 4, itemBytes: 11, rows: 2}: "line 2: the items take more than 11 bytes",
		{fileBytes: 4, itemBytes: 12, rows: 1}: "line 2: the input has more than 1 rows",
	} {
		lim.rowBytes = 64
		if _, err := read(strings.NewReader("a\nb\n"), Options{Key: template(t, "c/{line}")}, lim); fmt.Sprint(err) != want {
			t.Errorf("%+v: got %v, want %s", lim, err, want)
		}
	}
}

func TestMalformedTemplatesAreRefused(t *testing.T) {
	for _, text := range []string{"c/a", "c/{id", "c/{}", "c/{{id}}", "c/{id}}", "c d/{id}", "/{id}"} {
		if _, err := ParseTemplate(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

// Any input gives either an *Error or items that a board accepts.
func FuzzRead(f *testing.F) {
	for _, e := range append(goodFiles(), badFiles()...) {
		if len(e.text) < 1000 {
			f.Add(e.text, uint8(0), e.key == "", e.opts.NeedsFrom != nil)
		}
	}
	f.Fuzz(func(t *testing.T, text string, format uint8, byID, needs bool) {
		e := example{text: text, opts: Options{Format: []Format{"", CSV, TSV, JSON, JSONLines, Lines}[format%6]}}
		if !byID {
			e.key = "c/{@row}"
		}
		if needs {
			e.opts.NeedsFrom = []string{"after"}
		}
		file, err := e.read(t)
		if err != nil {
			if fault := new(Error); !errors.As(err, &fault) {
				t.Fatalf("%T: %v", err, err)
			}
			return
		}
		seen := map[string]bool{}
		for i, item := range itemsOf(file) {
			_, _, why := board.CheckJSON(item.Value)
			for _, key := range append(item.Needs, item.Key) {
				why += state.CheckKey(key)
			}
			if why != "" || seen[item.Key] || file.Line(i) < file.Line(max(i-1, 0)) {
				t.Fatalf("line %d: %v: %s", file.Line(i), item, why)
			}
			seen[item.Key] = true
		}
	})
}

// JSON gives the same values as with encoding/json.
func FuzzJSONRows(f *testing.F) {
	for _, text := range []string{`[ {"a\"": [1, "\\"]} , -2e3,"x" ]`, `[1,]`, `[1 2]`, `[]`, `[tru e]`, `[[]]]`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var want []json.RawMessage
		_, _, why := board.CheckJSON([]byte(text))
		valid := json.Unmarshal([]byte(text), &want) == nil
		if !strings.HasPrefix(text, "[") || !strings.HasSuffix(text, "]") || strings.ContainsAny(text, "\r\n") || !utf8.ValidString(text) || valid && why != "" {
			return
		}
		file, err := Read(strings.NewReader(text), Options{Format: JSON, Key: template(t, "c/{@row}")})
		if (err == nil) != valid || valid && len(itemsOf(file)) != len(want) {
			t.Fatalf("%v, %v", file, err)
		}
		for i, row := range want {
			var value bytes.Buffer
			if err := json.Compact(&value, row); err != nil || !bytes.Equal(value.Bytes(), itemsOf(file)[i].Value) {
				t.Fatalf("%s became %s", row, itemsOf(file)[i].Value)
			}
		}
	})
}

func TestAWordForNoValueIsDoneOnlyIfTheConditionNamesIt(t *testing.T) {
	const text = "id,closed\na,2024-02-01\nb,NULL\nc,None\nd,\\N\ne,FALSE\nf,N/A\n"
	for condition, want := range map[string]int{"closed=*": 1, "closed=*,false": 2} {
		done, err := ParseCondition(condition)
		if err != nil {
			t.Fatal(err)
		}
		if f, err := (example{text: text, opts: Options{DoneIf: []Condition{done}}}).read(t); err != nil || f.Done.Len() != want {
			t.Errorf("%s: %s", condition, describe(f, err))
		}
	}
}

func TestDoneIfComparesTextInAnyLetterCase(t *testing.T) {
	done, err := ParseCondition("Status = done, wont fix,1,1-12,Erledigt für jetzt")
	if err != nil {
		t.Fatal(err)
	}
	for cell, want := range map[string]int{" DONE ": 1, "Wont Fix": 1, "ERLEDIGT FU\u0308R JETZT": 1, "1-12": 1, "11-2": 0, "1.": 0, "1": 1, "-1": 0, "not done": 0, "": 0} {
		f, err := example{text: "id,status\na," + cell + "\n", opts: Options{DoneIf: []Condition{done}}}.read(t)
		if err != nil || f.Done.Len() != want || f.Len() != 1-want {
			t.Errorf("%q: %s", cell, describe(f, err))
		}
	}
}

func TestARemarkBesideASingleColumnMakesNoHeader(t *testing.T) {
	rows := &sheetRecords{rows: &spool.Spool{Memory: 1 << 20}}
	for i, cells := range [][]string{{"city"}, {"Paris", "check"}, {"Rome"}, {"Oslo"}} {
		rows.add(i+1, cells)
	}
	if l := newReader(Options{}, usualLimits()).layoutOf(rows, true); l.header.line != 1 {
		t.Errorf("the header is line %d", l.header.line)
	}
}
