package client_test

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestThePackagePageLinksWhatExistsAndItsCoreHasRunningExamples(t *testing.T) {
	paths, _ := filepath.Glob("*.go")
	fset := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	page, err := doc.NewFromFiles(fset, files, "raftboard/client")
	if err != nil {
		t.Fatal(err)
	}
	// A link that resolves loses its brackets.
	if broken := regexp.MustCompile(`\[\*?[A-Z][\w.]+\]`).FindAllString(string(page.Text(page.Doc)), -1); broken != nil {
		t.Errorf("the package page links to names that do not exist: %v", broken)
	}

	_, core, _ := strings.Cut(page.Doc, "# The core")
	core, _, _ = strings.Cut(core, "# Other jobs")
	board := page.Types[slices.IndexFunc(page.Types, func(t *doc.Type) bool { return t.Name == "Board" })]
	shown := 0
	for _, method := range board.Methods {
		if !strings.Contains(core, "[Board."+method.Name+"]") {
			continue
		}
		shown++
		if len(method.Examples) == 0 || method.Examples[0].Output == "" {
			t.Errorf("add ExampleBoard_%s, with its output", method.Name)
		}
	}
	if shown != 10 {
		t.Errorf("the package page promises a core of ten methods, and lists %d", shown)
	}
}
