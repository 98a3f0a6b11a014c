package main

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/httpapi"
	"raftboard/gateway/toolset"
	wirepb "raftboard/transport/pb"
)

// operationsTable says how each interface offers each operation, so that none lacks one by accident. It is written by hand.
//
// Its first column has the names in gRPC. Methods belong to Board unless they name a type, and routes without /v1 are relative to
// /v1/boards/{board}. Where an interface lacks an operation, its cell names a substitute after "use", or a reason from the first table.
const operationsTable = "cmd/raftboard/testdata/interfaces.md"

// An offer is what one interface really has.
type offer struct {
	column  string
	options map[string][]string // of each command, method, route or tool
	needRow []string            // those that some row must name
}

// An operationRow is a line of a table: its names in the protocol, and a cell for each interface.
type operationRow struct {
	label string
	names []string
	cells []string
}

func submatches(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

func codeSpans(cell string) []string { return submatches("`([^`]+)`", cell) }

// sourcesOf joins the files that match a pattern below the root of the repository.
func sourcesOf(t *testing.T, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob("../../" + pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	var all []byte
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	return string(all)
}

// tableRows reads the rows of all tables whose first column has this heading.
func tableRows(t *testing.T, heading string) (rows []operationRow) {
	t.Helper()
	for _, table := range submatches(`(?m)^\| `+heading+` \|.*\n\|-.*\n((?:\|.*\n)+)`, sourcesOf(t, operationsTable)) {
		for line := range strings.Lines(table) {
			cells := strings.Split(strings.TrimSuffix(line[1:], "|\n"), "|")
			for i := range cells {
				cells[i] = strings.TrimSpace(cells[i])
			}
			rows = append(rows, operationRow{cells[0], codeSpans(cells[0]), cells[1:]})
		}
	}
	return rows
}

// offers lists the interfaces in the order of the columns.
func offers(t *testing.T) []offer {
	return []offer{commandOffer(), goOffer(t), routeOffer(t), pythonOffer(t), toolOffer(t)}
}

func commandOffer() offer {
	// These commands run a node, work on local files, or drive other operations.
	local := []string{"bench", "board replay", "cert", "completion", "demo", "dev", "log", "login", "logout", "mcp config", "profile", "recover",
		"serve", "snapshot inspect", "version"}
	o := offer{column: "command", options: map[string][]string{}}
	var walk func(*cobra.Command, bool)
	walk = func(c *cobra.Command, exempt bool) {
		name := strings.TrimPrefix(c.CommandPath(), "raftboard ")
		exempt = exempt || c.Hidden || slices.Contains(local, name)
		var flags []string
		c.LocalFlags().VisitAll(func(f *pflag.Flag) { flags = append(flags, "--"+f.Name) })
		o.options[name] = flags
		for _, flag := range flags {
			o.options[name+" "+flag] = flags
		}
		if !exempt && !c.HasSubCommands() {
			o.needRow = append(o.needRow, name)
		}
		for _, sub := range c.Commands() {
			walk(sub, exempt)
		}
	}
	walk(testApp().root(), false)
	return o
}

// goOffer lists the methods of the Go client. An option in Go is a field or a method, so its name says where it is.
func goOffer(t *testing.T) offer {
	o := offer{column: "Go", options: map[string][]string{}}
	var methods, fields []string
	for _, handle := range []any{&client.Board{}, &client.Client{}, &client.Cluster{}, &client.Loop{}, &client.Lease{}} {
		typ := reflect.TypeOf(handle)
		for m := range typ.Methods() {
			methods = append(methods, strings.TrimPrefix(typ.Elem().Name()+"."+m.Name, "Board."))
		}
	}
	for _, options := range []any{&boardpb.Item{}, &boardpb.Enqueue{}, &boardpb.QueueSet{}, &client.ClaimOptions{}, &client.Done{}} {
		typ := reflect.TypeOf(options).Elem()
		for f := range typ.Fields() {
			fields = append(fields, typ.Name()+"."+f.Name)
		}
	}
	all := slices.Concat(methods, fields)
	for _, m := range methods {
		o.options[m] = all
	}
	return o
}

type objectSchema struct{ Properties map[string]any }

func routeOffer(t *testing.T) offer {
	answer := httptest.NewRecorder()
	httpapi.New("test").ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/openapi.json", nil))
	var document struct {
		Paths map[string]map[string]struct {
			Parameters  []struct{ Name string }
			RequestBody struct {
				Content map[string]struct{ Schema objectSchema }
			}
		}
	}
	if err := json.Unmarshal(answer.Body.Bytes(), &document); err != nil {
		t.Fatal(err)
	}
	o := offer{column: "HTTP", options: map[string][]string{}}
	for path, methods := range document.Paths {
		if !strings.HasPrefix(path, "/v1/") { // the index and the document itself
			continue
		}
		for method, route := range methods {
			name := strings.ToUpper(method) + " " + strings.Replace(path, "/v1/boards/{board}/", "/", 1)
			o.options[name] = slices.Collect(maps.Keys(route.RequestBody.Content["application/json"].Schema.Properties))
			for _, p := range route.Parameters {
				o.options[name] = append(o.options[name], p.Name)
			}
			o.needRow = append(o.needRow, name)
		}
	}
	return o
}

// pythonOffer reads the blocking classes, and takes the parameters from the async methods that they wrap.
func pythonOffer(t *testing.T) offer {
	plumbing := []string{"request", "adopt", "Lease.detach"} // they call any route, or pass a lease between processes
	o := offer{column: "Python", options: map[string][]string{}}
	library, blocking := sourcesOf(t, "client/python/src/raftboard/_*.py"), sourcesOf(t, "client/python/src/raftboard/_blocking.py")
	classes := func(pattern, source string) string {
		return strings.Join(submatches(`(?m)^class `+pattern+`\(.*\n((?:(?: .*)?\n)+)`, source), "")
	}
	for class, async := range map[string]string{"Board": `(?:AsyncBoard|\w+Calls)`, "Lease": "AsyncLease", "PhaseLock": "AsyncPhaseLock"} {
		definitions := classes(async, library)
		for _, method := range submatches(`(?m)^    (?:def )?([a-z]\w*)(?: = _|\()`, classes(class, blocking)) {
			name := strings.TrimPrefix(class+"."+method, "Board.")
			signature := submatches(`(?s)def `+method+`\((.*?)\) ->`, definitions)
			o.options[name] = submatches(`(\w+): `, strings.Join(signature, ""))
			if !slices.Contains(plumbing, name) {
				o.needRow = append(o.needRow, name)
			}
		}
	}
	for _, inherited := range submatches(`(?m)^    def ([a-z]\w*)\(`, classes("ItemGrant", library)) { // they never wait, so nothing wraps them
		o.options["Lease."+inherited] = nil
	}
	return o
}

func toolOffer(t *testing.T) offer {
	set, err := toolset.NewCatalog().Select("all")
	if err != nil {
		t.Fatal(err)
	}
	o := offer{column: "tool", options: map[string][]string{}}
	for _, tool := range set.WithGuide(nil) {
		var schema struct {
			Properties map[string]struct{ Items objectSchema }
		}
		if err := json.Unmarshal(tool.InputSchema, &schema); err != nil {
			t.Fatal(err)
		}
		o.options[tool.Name] = slices.Collect(maps.Keys(schema.Properties))
		for _, property := range schema.Properties { // bb_post has the options in each of its items
			o.options[tool.Name] = slices.AppendSeq(o.options[tool.Name], maps.Keys(property.Items.Properties))
		}
		o.needRow = append(o.needRow, tool.Name)
	}
	return o
}

func fieldNames(fields protoreflect.FieldDescriptors) (names []string) {
	for i := range fields.Len() {
		names = append(names, string(fields.Get(i).Name()))
	}
	return names
}

func commandArms() protoreflect.FieldDescriptors {
	return (&boardpb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("op").Fields()
}

// protocolOperations lists the commands, the reads, and the RPCs that do more than carry those.
func protocolOperations() []string {
	read := (&wirepb.ReadRequest{}).ProtoReflect().Descriptor()
	names := slices.Concat(fieldNames(commandArms()), fieldNames(read.Oneofs().ByName("query").Fields()))
	services, transfers := read.ParentFile().Services(), (&wirepb.UploadRequest{}).ProtoReflect().Descriptor().ParentFile().Services()
	for _, service := range []protoreflect.ServiceDescriptor{services.ByName("Board"), services.ByName("Cluster"), transfers.ByName("Attachments")} {
		methods := service.Methods()
		for i := range methods.Len() {
			if name := string(methods.Get(i).Name()); name != "Session" && name != "Apply" && name != "Read" {
				names = append(names, name)
			}
		}
	}
	return names
}

// protocolOptions lists the fields of the queue's operations, apart from those that every interface needs.
func protocolOptions() (names []string) {
	basic := []string{"key", "value", "items", "pattern", "generation", "result", "reason"}
	for _, op := range []protoreflect.Name{"enqueue", "claim", "claim_next", "complete", "fail", "release", "queue_set"} {
		message := commandArms().ByName(op).Message()
		fields := fieldNames(message.Fields())
		if items := message.Fields().ByName("items"); items != nil {
			fields = append(fields, fieldNames(items.Message().Fields())...)
		}
		for _, field := range fields {
			if !slices.Contains(basic, field) {
				names = append(names, string(op)+"."+field)
			}
		}
	}
	return names
}

// checkRowsCover wants each name of the protocol in exactly one row, and each row whole.
func checkRowsCover(t *testing.T, rows []operationRow, protocol []string, columns int) {
	t.Helper()
	for _, row := range rows {
		if len(row.cells) != columns {
			t.Fatalf("%s: the row %s needs a cell for each of the %d interfaces", operationsTable, row.label, columns)
		}
		for _, name := range row.names {
			if i := slices.Index(protocol, name); i >= 0 {
				protocol = slices.Delete(protocol, i, i+1)
			} else {
				t.Errorf("%s: %s is not in the protocol, or has two rows", operationsTable, name)
			}
		}
	}
	for _, name := range protocol {
		t.Errorf("%s has no row in %s. Add one that names its command, Go method, HTTP route, Python method and tool. "+
			"Where it has none, write \"use `SUBSTITUTE`\" or one of the reasons at the top of that file.", name, operationsTable)
	}
}

// checkReason is for a cell that names nothing.
func checkReason(t *testing.T, row operationRow, column, cell string) {
	t.Helper()
	const routeCell = 2
	if !slices.ContainsFunc(tableRows(t, "reason"), func(r operationRow) bool { return r.label == cell && r.cells[0] != "" }) {
		t.Errorf("%s: %s, column %s: %q is neither a name in backticks nor a reason that the file explains", operationsTable, row.label, column, cell)
	}
	if cell == "*route*" && len(codeSpans(row.cells[routeCell])) == 0 || cell == "*none*" && len(codeSpans(strings.Join(row.cells, ""))) == 0 {
		t.Errorf("%s: %s, column %s: the row lacks what %s tells the reader to use", operationsTable, row.label, column, cell)
	}
}

func TestEveryOperationIsInEachInterfaceOrHasAReason(t *testing.T) {
	rows, all := tableRows(t, "operation"), offers(t)
	checkRowsCover(t, rows, protocolOperations(), len(all))
	for i, o := range all {
		named := map[string]bool{}
		for _, row := range rows {
			names := codeSpans(row.cells[i])
			if len(names) == 0 {
				checkReason(t, row, o.column, row.cells[i])
			}
			for _, name := range names {
				named[name] = named[name] || !strings.HasPrefix(row.cells[i], "use ")
				if _, exists := o.options[name]; !exists {
					t.Errorf("%s: %s, column %s: %s does not exist, or is deprecated", operationsTable, row.label, o.column, name)
				}
			}
		}
		for _, name := range o.needRow {
			if !named[name] {
				t.Errorf("%s: add %s to the column %s, in the row of its operation", operationsTable, name, o.column)
			}
		}
	}
}

func TestEveryOptionOfTheQueueIsInEachInterfaceOrHasAReason(t *testing.T) {
	rows, operations, all := tableRows(t, "option"), tableRows(t, "operation"), offers(t)
	checkRowsCover(t, rows, protocolOptions(), len(all))
	checkRowsCover(t, operations, protocolOperations(), len(all))
	for i, o := range all {
		for _, row := range rows {
			for _, option := range row.names {
				op, field, _ := strings.Cut(option, ".")
				var taken []string // by what the row of the operation names
				for _, operation := range operations {
					for _, name := range codeSpans(operation.cells[i]) {
						if slices.Contains(operation.names, op) {
							taken = append(taken, o.options[name]...)
						}
					}
				}
				checkOption(t, row, i, o, field, taken)
			}
		}
	}
}

func checkOption(t *testing.T, row operationRow, column int, o offer, field string, taken []string) {
	t.Helper()
	cell := row.cells[column]
	names, substitute := codeSpans(cell), strings.HasPrefix(cell, "use ")
	if len(names) == 0 {
		checkReason(t, row, o.column, cell)
	}
	for _, name := range names {
		if _, exists := o.options[name]; substitute && !exists || !substitute && !slices.Contains(taken, name) {
			t.Errorf("%s: %s, column %s: %s does not exist there", operationsTable, row.label, o.column, name)
		}
	}
	if len(names) > 0 && !substitute {
		return
	}
	short := strings.TrimSuffix(field, "_ms")
	for _, name := range []string{field, short, "--" + strings.ReplaceAll(short, "_", "-")} {
		if slices.Contains(taken, name) {
			t.Errorf("%s: %s, column %s: write %s, which exists", operationsTable, row.label, o.column, name)
		}
	}
}
