package errcode

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	boardpb "raftboard/fsm/pb"
)

var update = flag.Bool("update", false, "rewrite the tables of docs/errors.md")

const root = "../../"

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(root + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// word is a name of the protocol as users see it: CODE_BAD_KEY is bad_key.
func word(name fmt.Stringer) string {
	_, rest, _ := strings.Cut(name.String(), "_")
	return strings.ToLower(rest)
}

func byWord[K interface {
	comparable
	fmt.Stringer
}](rows map[K]Row) map[string]Row {
	out := map[string]Row{}
	for name, row := range rows {
		out[word(name)] = row
	}
	return out
}

func TestEveryCodeAndOutcomeHasARow(t *testing.T) {
	for number := range boardpb.Code_name {
		code := boardpb.Code(number)
		if row := codeRows[code]; code != boardpb.Code_CODE_UNSPECIFIED && (row.GRPC == codes.OK || row.HTTP < 400 || row.Exit == 0 || row.Meaning == "") {
			t.Errorf("%s needs a whole row in internal/errcode/table.go", code)
		}
	}
	for number := range boardpb.Outcome_name {
		outcome := boardpb.Outcome(number)
		if row := outcomeRows[outcome]; outcome > boardpb.Outcome_OUTCOME_OK && (row.HTTP < 400 || row.Exit == 0 || row.Meaning == "") {
			t.Errorf("%s needs a whole row in internal/errcode/table.go", outcome)
		}
	}
}

func TestAStatusWithoutACodeGetsTheNearestOne(t *testing.T) {
	want := map[codes.Code]string{codes.InvalidArgument: "bad_request", codes.NotFound: "not_found", codes.AlreadyExists: "exists",
		codes.PermissionDenied: "forbidden", codes.Unauthenticated: "unauthenticated", codes.ResourceExhausted: "limit_requests",
		codes.Internal: "internal", codes.DataLoss: "internal"}
	for status := codes.Canceled; status <= codes.Unauthenticated; status++ {
		if got, want := word(FromGRPC(status)), cmp.Or(want[status], "unavailable"); got != want {
			t.Errorf("%s gives %s, want %s", status, got, want)
		}
	}
}

func TestWhatOnlyANewerNodeKnowsIsStillAFailure(t *testing.T) {
	if row := Of(&boardpb.Result{Code: 9999}); row.Exit != 1 || row.HTTP != 409 || row.GRPC != codes.Unknown {
		t.Errorf("an unknown code gives %+v", row)
	}
	if row := Of(&boardpb.Result{Outcome: 9999}); row.Exit != 4 || row.HTTP != 409 {
		t.Errorf("an unknown outcome gives %+v", row)
	}
}

func TestTheGoClientHasTheSentinelOfEachRow(t *testing.T) {
	declared := map[string]string{}
	declaration := regexp.MustCompile(`(Err\w+) +error = \w+\(boardpb\.(?:Code_CODE|Outcome_OUTCOME)_(\w+)\)`)
	for _, m := range declaration.FindAllStringSubmatch(read(t, "client/errors.go")+read(t, "client/errors_outcome.go"), -1) {
		declared[strings.ToLower(m[2])] = m[1]
	}
	for name, row := range byWord(codeRows) {
		if row.Go == "" || declared[name] != row.Go {
			t.Errorf("%s: the table names %q, and client/errors.go declares %q", name, row.Go, declared[name])
		}
	}
	for name, row := range byWord(outcomeRows) {
		if declared[name] != row.Go {
			t.Errorf("%s: the table names %q, and client/errors_outcome.go declares %q", name, row.Go, declared[name])
		}
	}
}

func TestPythonRaisesTheExceptionOfEachRow(t *testing.T) {
	source := read(t, "client/python/src/raftboard/_errors.py") + read(t, "client/python/src/raftboard/_session.py")
	find := func(pattern string) string {
		m := regexp.MustCompile(pattern).FindStringSubmatch(source)
		if m == nil {
			t.Fatalf("the Python client no longer has %s: teach this test how it chooses an exception", pattern)
		}
		return m[1]
	}
	rows, raised := byWord(codeRows), map[string]string{}
	for class, list := range map[string]string{
		"LeaseLost":   find(`in \((.*)\):\s+return LeaseLost`),
		"Unavailable": find(`_WORTH_ANOTHER_NODE = \((.*)\)`), // it tries other nodes until the deadline
	} {
		for _, name := range regexp.MustCompile(`\w+`).FindAllString(list, -1) {
			raised[name] = class
			if _, known := rows[name]; !known {
				t.Errorf("Python raises %s for %s, which is no code", class, name)
			}
		}
	}
	raised["store_unavailable"] = find(`== "store_unavailable":\s+return (\w+)`)
	byStatus := map[string]string{}
	for pair := range strings.SplitSeq(find(`_BY_STATUS = \{(.*)\}`), ", ") {
		status, class, _ := strings.Cut(pair, ": ")
		byStatus[status] = class
	}
	for name, row := range rows {
		if got := cmp.Or(raised[name], byStatus[fmt.Sprint(row.HTTP)], "Error"); got != row.Python {
			t.Errorf("%s: the table names %s, and Python raises %s", name, row.Python, got)
		}
	}
}

// markdown gives the lines of a table, ordered by exit code and then by name.
func markdown(header string, rows map[string]Row, more func(Row) string) string {
	names := slices.SortedFunc(maps.Keys(rows), func(a, b string) int { return cmp.Or(rows[a].Exit-rows[b].Exit, cmp.Compare(a, b)) })
	lines := []string{header, strings.Repeat("|---", strings.Count(header, "|")-1) + "|"}
	for _, name := range names {
		row := rows[name]
		lines = append(lines, fmt.Sprintf("| `%s` | %s | %d | %d | %s |", name, row.Meaning, row.Exit, row.HTTP, more(row)))
	}
	return strings.Join(lines, "\n") + "\n"
}

func TestThePageShowsTheTable(t *testing.T) {
	const page = "docs/errors.md"
	old := read(t, page)
	text := old
	for first, table := range map[string]string{
		"outcome": markdown("| outcome | meaning | exit | HTTP | Go |", byWord(outcomeRows), func(r Row) string { return cmp.Or(r.Go, "none") }),
		"code": markdown("| code | meaning | exit | HTTP | gRPC | Python |", byWord(codeRows), func(r Row) string {
			return fmt.Sprintf("%s | %s", r.GRPC, r.Python)
		}),
	} {
		place := regexp.MustCompile(`(?m)^\| ` + first + ` \|.*\n(\|.*\n)*`)
		if !place.MatchString(text) {
			t.Fatalf("%s has no table whose first column is %q", page, first)
		}
		text = place.ReplaceAllLiteralString(text, table)
	}
	if *update {
		if err := os.WriteFile(root+page, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if text != old {
		t.Errorf("%s is stale: run go test ./internal/errcode -update", page)
	}
	for _, row := range slices.Concat(slices.Collect(maps.Values(codeRows)), slices.Collect(maps.Values(outcomeRows))) {
		if !strings.Contains(text, fmt.Sprintf("\n| %d | ", row.Exit)) {
			t.Fatalf("explain exit code %d under Exit codes in %s", row.Exit, page)
		}
	}
}
