package raftboard_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "raftboard"

const maxFileBytes = 1 << 20

// source is one hand-written Go file.
type source struct {
	path string // from the root, with slashes
	dir  string
	test bool
	text string
	file *ast.File
	fset *token.FileSet
}

func (s *source) imports() []string {
	var out []string
	for _, spec := range s.file.Imports {
		out = append(out, strings.Trim(spec.Path.Value, `"`))
	}
	return out
}

// parseTree parses the files once for all tests.
var parseTree = sync.OnceValues(func() (out []*source, err error) {
	err = filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		path = filepath.ToSlash(path)
		if d.IsDir() {
			if name := d.Name(); name != "." && (strings.HasPrefix(name, ".") || name == "testdata" || path == "tools") {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, ".pb.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, text, parser.ParseComments)
		if err != nil {
			return err
		}
		out = append(out, &source{path: path, dir: filepath.ToSlash(filepath.Dir(path)),
			test: strings.HasSuffix(path, "_test.go"), text: string(text), file: file, fset: fset})
		return nil
	})
	return out, err
})

// sources reads the tree: every .go file but generated ones and those of tools.
func sources(t *testing.T) []*source {
	t.Helper()
	out, err := parseTree()
	if err != nil {
		t.Fatal(err)
	}
	if len(out) < 50 {
		t.Fatalf("only %d files found: the rules below would check nothing", len(out))
	}
	return out
}

func within(dir string, rooms ...string) bool {
	for _, r := range rooms {
		if dir == r || strings.HasPrefix(dir, r+"/") {
			return true
		}
	}
	return false
}

// mayImport lists, per room, the rooms of this module that it may import. A room may
// always import what lies below itself.
func mayImport() map[string][]string {
	return map[string][]string{
		"fsm/internal":             {},
		"fsm/pb":                   {},
		"fsm/duetime":              {},
		"node/schedule":            {"fsm/pb", "fsm/state", "fsm/board"},
		"fsm/state":                {"fsm/duetime", "fsm/pb", "fsm/budget", "fsm/triggerinput", "fsm/leaseinfo", "fsm/dayhistory", "fsm/attachname", "fsm/lineage", "fsm/stall", "fsm/journal", "fsm/values"},
		"fsm/board":                {"fsm/pb", "fsm/state", "fsm/budget", "fsm/attachname", "fsm/attempts", "fsm/counts", "fsm/retryfor", "fsm/leaseinfo", "fsm/lineage", "fsm/question", "fsm/reasons", "fsm/stall", "fsm/marktext", "fsm/triggercause", "internal/budgettext"},
		"fsm/view":                 {"fsm/pb", "fsm/state", "internal/fence"},
		"fsm/phase":                {"fsm/pb", "fsm/state", "fsm/board"},
		"fsm/steer":                {"fsm/pb", "fsm/leaseinfo", "fsm/state", "fsm/board", "fsm/budget", "fsm/attempts", "fsm/lineage", "internal/budgettext"},
		"fsm/insight":              {"fsm/pb", "fsm/state", "fsm/board", "fsm/attempts", "fsm/leaseinfo", "fsm/dayhistory", "fsm/question", "fsm/reasons"},
		"fsm/transcript":           {"fsm/pb", "fsm/state", "fsm/board", "fsm/inbox", "fsm/leaseinfo"},
		"fsm/files":                {"fsm/pb", "fsm/state", "fsm/board"},
		"fsm":                      {"fsm/pb", "fsm/state", "fsm/board", "fsm/phase", "fsm/steer", "fsm/transcript", "fsm/files", "fsm/attempts", "fsm/counts", "fsm/leaseinfo", "fsm/values"},
		"node":                     {"fsm", "node/schedule", "internal/platform", "node/notready", "fsm/values", "node/valuefile"},
		"node/nodetest":            {"fsm", "node", "node/valuefile/memfile"},
		"transport/pb":             {"fsm/pb"},
		"transport/certs":          {}, // the client needs it too
		"transport":                {"fsm", "node", "transport/pb"},
		"transport/metrics":        {"fsm", "node", "transport/pb", "fsm/attemptreads"},
		"client":                   {"fsm/pb", "transport/pb", "transport/certs"},
		"cmd":                      {"fsm", "node", "transport", "client", "cmd", "client/localcluster"},
		"jepsen":                   {"fsm", "node", "transport", "client", "jepsen"},
		"internal/testing/planted": {}, // it knows no room of the product
		"fsm/counts":               {"fsm/pb"},
		"fsm/logtail":              {"fsm/pb"},
		"internal/hint":            {"fsm/pb"},
		"deploy":                   {},
		"tools/e2e":                {},
		"client/profile":           {"transport/certs"},
		"transport/invite":         {"transport/pb", "transport/certs", "transport/egress"},
		"transport/egress":         {},
		"internal":                 {"client", "fsm/pb", "transport/pb"}, // shared code sees a board only as a client does

		// Parts of one layer reach each other only through interfaces that package transport connects.
		"transport/internal":             {}, // a new part needs a row
		"transport/internal/refusal":     serverParts(),
		"transport/internal/limits":      serverParts(),
		"transport/internal/member":      serverParts(),
		"transport/internal/wire":        serverParts(),
		"transport/internal/anykey":      {"fsm"},
		"transport/internal/rank":        {},
		"transport/internal/query":       append(serverParts("rank", "anykey"), "fsm/lineage", "fsm/leaseinfo", "fsm/attemptreads", "fsm/inbox", "fsm/journal", "fsm/question", "fsm/triggercause"),
		"transport/internal/auth":        serverParts("member"),
		"transport/internal/monitor":     serverParts("member", "wire", "query", "backups", "attachments"),
		"transport/internal/blob":        serverParts(),
		"transport/internal/attachments": serverParts("member", "query", "blob"),
		"transport/internal/backups":     serverParts(),
		"transport/internal/peer":        serverParts("member", "wire", "auth"),
		"transport/internal/watch":       serverParts("member", "query", "anykey"),
		"transport/internal/service":     serverParts("member", "auth", "query", "anykey"),
		"transport/internal/enroll":      serverParts("auth"),
		"transport/internal/httpport":    serverParts("member", "wire", "auth", "service", "watch", "attachments"),
		"transport/internal/grpcapi":     serverParts("member", "wire", "auth", "query", "service", "watch", "peer", "attachments"),

		"fsm/attemptreads":    {"fsm/pb", "fsm/state", "fsm/board", "fsm/insight", "fsm/attempts", "fsm/leaseinfo"},
		"fsm/triggercause":    {"fsm/pb", "fsm/state"},
		"fsm/inbox":           {"fsm/pb", "fsm/state", "fsm/leaseinfo"},
		"fsm/attempts":        {"fsm/pb", "fsm/state", "fsm/logtail", "fsm/leaseinfo", "fsm/retryfor"},
		"fsm/retryfor":        {"fsm/pb", "fsm/state", "fsm/leaseinfo"},
		"fsm/stored":          {"fsm/pb", "fsm/state"},
		"fsm/attachname":      {},
		"fsm/journal":         {},
		"fsm/values":          {},
		"fsm/triggerinput":    {},
		"fsm/filelist":        {"fsm/pb", "fsm/attachname"},
		"fsm/lineage":         {"fsm/pb"},
		"fsm/stall":           {"fsm/pb", "fsm/leaseinfo"},
		"internal/budgettext": {"fsm/pb", "internal/units"},
		"fsm/marktext":        {"fsm/pb", "fsm/lineage"},
		"fsm/leaseinfo":       {"fsm/pb"},
		"fsm/reasons":         {"fsm/leaseinfo"},
		"fsm/question":        {"fsm/pb", "fsm/state", "fsm/leaseinfo", "fsm/lineage"},
		"fsm/dayhistory":      {"fsm/pb"},
		"fsm/trigger":         {"fsm/pb", "fsm/duetime", "fsm/leaseinfo", "fsm/state", "fsm/board", "fsm/triggerinput", "fsm/lineage", "fsm/attempts", "fsm/stall", "internal/budgettext"},
		"gateway/gatewaytest": {"client", "fsm/pb", "transport"},

		"tools/e2e/replace": {"client", "fsm/pb", "transport/pb", "transport/certs", "client/localcluster"},

		"client/typed/boardtest": {"client", "transport"},
		"client/examples":        {"client", "fsm/pb", "transport/pb", "client/localcluster"},
		"client/localcluster":    {"client", "fsm/pb", "transport/pb", "transport/certs"}, // it starts the binary, and knows no other room of it
	}
}

// plants is the leaf package that even the state machine may import: it is empty
// without the build tag "faults", which a test of its own proves on the release binary.
const plants = "internal/testing/planted"

// hints is the other package of internal/ that the state machine and the node may import. It knows no world either.
const hints = "internal/hint"

// lazyRegexps stands in for the standard library's regexp, so any package may import it.
const lazyRegexps = "internal/lazyregexp"

// serverParts lists what every package of transport/internal may import, and the named ones besides.
func serverParts(names ...string) []string {
	allowed := []string{"fsm", "node", "transport/pb", "transport/certs", "transport/metrics"}
	for _, name := range append(names, "refusal", "limits") {
		allowed = append(allowed, "transport/internal/"+name)
	}
	return allowed
}

// ofStateMachine includes the parts that stand in internal/ only so that the server can call them too.
func ofStateMachine(dir string) bool {
	return within(dir, "fsm", "internal/fsm") && !sharedWithClients(dir)
}

// sharedWithClients names the rules of the state machine that need no state, so that any package may apply them.
func sharedWithClients(dir string) bool {
	return within(dir, "fsm/counts", "fsm/logtail", "fsm/attachname", "fsm/triggerinput", "fsm/leaseinfo",
		"fsm/reasons", "fsm/values")
}

func TestImportsGoOneWay(t *testing.T) {
	rules := mayImport()
	for _, s := range sources(t) {
		if s.test {
			continue // a test may stand above its room: the cluster tests of client start servers
		}
		room := ""
		for r := range rules {
			if within(s.dir, r) && len(r) > len(room) {
				room = r
			}
		}
		if room == "" {
			if s.dir != "." {
				t.Errorf("%s is in no room of the house", s.path)
			}
			continue
		}
		for _, path := range s.imports() {
			inner, ours := strings.CutPrefix(path, module+"/")
			forAll := inner == hints || inner == lazyRegexps
			if inner == plants && !within(s.dir, "cmd", "deploy", "tools/e2e") || forAll {
				continue
			}
			if within(inner, "internal") && !within(s.dir, "node") && !ofStateMachine(s.dir) && !ofStateMachine(inner) {
				continue // fsm and node must not reach the clock or gRPC through shared code
			}
			if parent, _, private := strings.Cut(inner, "/internal/"); private && within(s.dir, parent) && !within(s.dir, "transport/internal") {
				continue
			}
			sharedCodeReachesState := room == "internal" && within(inner, "internal") && ofStateMachine(inner)
			if sharedCodeReachesState || ours && !within(inner, append(rules[room], room)...) {
				t.Errorf("%s imports %s: %s may import %v", s.path, path, room, rules[room])
			}
		}
	}
}

func TestTheStateMachineKnowsNoWorld(t *testing.T) {
	banned := []string{"time", "math/rand", "math/rand/v2", "os", "net", "log", "log/slog", "context",
		"github.com/hashicorp/go-hclog", "google.golang.org/grpc"}
	for _, s := range sources(t) {
		if s.test || !within(s.dir, "fsm", "internal/fsm", "internal/fence", "fsm/duetime", hints) {
			continue
		}
		for _, path := range s.imports() {
			switch {
			case within(path, banned...):
				t.Errorf("%s imports %s", s.path, path)
			case path == "github.com/hashicorp/raft" && s.path != "fsm/fsm.go" && s.path != "fsm/snapshot.go":
				t.Errorf("%s imports raft: only fsm.go and snapshot.go fit the machine to it", s.path)
			case path == "sync" && s.path != "fsm/fsm.go" && s.path != "fsm/feed.go":
				t.Errorf("%s imports sync: nothing that applies may wait", s.path)
			}
		}
	}
}

func TestNodeKnowsNoWire(t *testing.T) {
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			if !s.test && within(s.dir, "node") && within(path, "google.golang.org/grpc", module+"/transport") {
				t.Errorf("%s imports %s", s.path, path)
			}
		}
	}
}

func TestProductionImportsNoTestSupport(t *testing.T) {
	support := []string{module + "/node/nodetest", module + "/node/wal/waltest", module + "/transport/clustertest",
		module + "/gateway/gatewaytest", module + "/internal/testing/testgc", module + "/internal/testing/needs",
		module + "/node/valuefile/memfile", module + "/client/typed/boardtest", "testing"}
	for _, s := range sources(t) {
		if s.test || within(s.dir, "node/nodetest", "transport/clustertest", "gateway/gatewaytest", "internal/testing/needs", "client/typed/boardtest", "jepsen") {
			continue
		}
		for _, path := range s.imports() {
			if within(path, support...) {
				t.Errorf("%s imports %s", s.path, path)
			}
		}
	}
}

func TestEveryPackageHasItsModelInWords(t *testing.T) {
	docs, packages := map[string]int{}, map[string]string{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		packages[s.dir] = s.file.Name.Name
		if s.file.Doc != nil {
			docs[s.dir] = max(docs[s.dir], len(s.file.Doc.Text()))
			if name := filepath.Base(s.path); name != "doc.go" && s.file.Name.Name != "main" {
				t.Errorf("%s holds a package comment: it belongs to doc.go", s.path)
			}
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		if docs[dir] < 80 {
			t.Errorf("%s has no package comment that gives a model (%d characters)", dir, docs[dir])
		}
	}
}

func TestThereIsNoInitAndNoGlobalState(t *testing.T) {
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		for _, d := range s.file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Recv == nil && d.Name.Name == "init" {
					t.Errorf("%s has an init function", s.path)
				}
			case *ast.GenDecl:
				if d.Tok == token.VAR {
					checkGlobals(t, s, d)
				}
			}
		}
	}
}

// checkGlobals lets pass: error sentinels, compile-time assertions, embedded files, and
// regular expressions and tables that are written once, which say so with a comment
// "… is a constant: what".
func checkGlobals(t *testing.T, s *source, d *ast.GenDecl) {
	t.Helper()
	embeds := d.Doc != nil && strings.Contains(commentText(d.Doc), "//go:embed")
	for _, spec := range d.Specs {
		v := spec.(*ast.ValueSpec)
		said := commentText(d.Doc) + commentText(v.Doc) + commentText(v.Comment)
		for i, name := range v.Names {
			switch {
			case name.Name == "_", embeds, strings.Contains(said, "//go:embed"), strings.Contains(said, "constant: "):
			case strings.HasPrefix(name.Name, "err") || strings.HasPrefix(name.Name, "Err"):
			case s.dir == "client" && name.Name == "mutateLines": // all clients of a process take turns, and no result depends on it
			case s.dir == "client/itemname" && name.Name == "process": // like a clock, it orders the posts of all clients of a process
			case i < len(v.Values) && isSentinel(v.Values[i]):
			default:
				t.Errorf("%s: %s is a global variable", s.fset.Position(name.Pos()), name.Name)
			}
		}
	}
}

func commentText(g *ast.CommentGroup) string {
	if g == nil {
		return ""
	}
	var b strings.Builder
	for _, c := range g.List {
		b.WriteString(c.Text)
	}
	return b.String()
}

func isSentinel(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return false
	}
	sel, ok := call.Fun.(*ast.SelectorExpr)
	return ok && sel.Sel.Name == "New" && len(call.Args) == 1
}

func TestNobodyResetsTheBackoffOfAConnection(t *testing.T) {
	for _, s := range sources(t) {
		if !s.test && strings.Contains(s.text, ".ResetConnectBackoff(") {
			t.Errorf("%s: ResetConnectBackoff reads a map without its lock; replace the connection, as peer.Links.again does", s.path)
		}
	}
}

func TestNothingIsLeftOpen(t *testing.T) {
	open := regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|X` + `XX)\b`)
	for _, s := range sources(t) {
		if m := open.FindStringIndex(s.text); m != nil {
			t.Errorf("%s:%d: %s", s.path, 1+strings.Count(s.text[:m[0]], "\n"), s.text[m[0]:m[1]])
		}
	}
}

func TestNoTestSleepsOnRealTimeOrIsSkipped(t *testing.T) {
	for _, s := range sources(t) {
		if !s.test || s.path == "house_test.go" {
			continue
		}
		virtual := strings.Contains(s.text, "synctest") || strings.Contains(s.text, "clustertest") || strings.Contains(s.text, "nodetest")
		// In these two packages, the helpers run, runCluster and runWithTLS start a cluster on virtual time.
		hasHelpers := strings.HasPrefix(s.path, "gateway/httpapi/") || strings.HasPrefix(s.path, "gateway/toolset/")
		virtual = virtual || hasHelpers && regexp.MustCompile(`\trun(Cluster|WithTLS)?\(t, `).MatchString(s.text)
		if strings.Contains(s.text, "time.Sleep(") && !virtual {
			t.Errorf("%s sleeps outside virtual time", s.path)
		}
		// The driver of real processes needs root and tools; a test of it may end with what is
		// missing, loudly, and with nothing else.
		text := regexp.MustCompile(`t\.Skip\("NOTHING IS TESTED HERE: " \+ (netns\.)?Needs\(\)\.Error\(\)\)`).ReplaceAllString(s.text, "")
		if regexp.MustCompile(`\bt\.Skip|testing\.Short`).MatchString(text) {
			t.Errorf("%s skips a test: say what the test needs with internal/testing/needs", s.path)
		}
	}
}

func TestRoomsHaveSubjectsForNames(t *testing.T) {
	for _, s := range sources(t) {
		switch s.file.Name.Name {
		case "util", "utils", "common", "helpers", "helper", "manager", "impl", "misc":
			t.Errorf("%s: package %s names no subject", s.path, s.file.Name.Name)
		}
	}
}

func TestNoFileIsLarge(t *testing.T) {
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if d.Name() == ".git" || d.Name() == "node_modules" {
				return filepath.SkipDir
			}
			return nil
		}
		if info, err := d.Info(); err == nil && info.Size() > maxFileBytes {
			t.Errorf("%s has %d bytes, at most %d", path, info.Size(), maxFileBytes)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
