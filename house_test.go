package raftboard_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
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
			if name := d.Name(); name != "." && (strings.HasPrefix(name, ".") || name == "testdata" || name == "node_modules") {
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

// sources reads the tree: every .go file but generated ones.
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
			case s.dir == "client/keynames" && name.Name == "process": // like a clock, it orders the posts of all clients of a process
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
