//go:build medium || long

package raftboard_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"raftboard/internal/testing/needs"
)

// A cross-compilation takes minutes. Checking the types takes seconds, and finds a missing system call too.
func TestEverythingTypeChecksOnOtherPlatforms(t *testing.T) {
	needs.Programs(t, "go")
	sources(t) // so that go test notices a new file, and uses no cached result
	fset, parsed := token.NewFileSet(), map[string]*ast.File{}
	for _, target := range []string{"darwin-arm64", "windows-amd64", "linux-arm64"} {
		t.Run(target, func(t *testing.T) {
			system, arch, _ := strings.Cut(target, "-")
			c := typeChecker{fset: fset, parsed: parsed, sizes: types.SizesFor("gc", arch), checked: map[string]*types.Package{}}
			c.checkAll(t, listPackages(t, system, arch))
		})
	}
}

// listedPackage is a package as go list describes it. One that is built for the tests of q has the path "p [q.test]".
type listedPackage struct {
	ImportPath, Dir, ForTest      string
	GoFiles, TestGoFiles, Imports []string
	ImportMap                     map[string]string
	Error                         *struct{ Err string }
}

// listPackages puts each package after those that it imports. The tag long includes the tests without a tag and those with medium.
// It leaves out only script_sample_test.go, which is one constant.
func listPackages(t *testing.T, system, arch string) (packages []listedPackage) {
	list := exec.CommandContext(t.Context(), "go", "list", "-e", "-deps", "-test", "-tags=long",
		"-json=ImportPath,Dir,ForTest,GoFiles,TestGoFiles,Imports,ImportMap,Error", "./...")
	list.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	list.Stderr = t.Output()
	listed, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	for stream := json.NewDecoder(bytes.NewReader(listed)); stream.More(); {
		var p listedPackage
		if err := stream.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if p.Error != nil {
			t.Errorf("%s: %s", p.ImportPath, p.Error.Err)
		}
		if generatedMain := strings.HasSuffix(p.ImportPath, ".test"); !generatedMain {
			packages = append(packages, p)
		}
	}
	return packages
}

func (p listedPackage) path() string {
	path, _, _ := strings.Cut(p.ImportPath, " ")
	return path
}

// needsBodies chooses one copy of each package of this module. Of the others, only the declarations count.
func (p listedPackage) needsBodies() bool {
	if p.ForTest != "" {
		return strings.TrimSuffix(p.path(), "_test") == p.ForTest
	}
	return within(p.ImportPath, module) && len(p.TestGoFiles) == 0
}

// typeChecker checks the packages of one platform.
type typeChecker struct {
	fset    *token.FileSet
	parsed  map[string]*ast.File
	sizes   types.Sizes
	checked map[string]*types.Package
}

type importedPackages map[string]*types.Package

func (i importedPackages) Import(path string) (*types.Package, error) { return i[path], nil }

func (c typeChecker) checkAll(t *testing.T, packages []listedPackage) {
	c.checked["unsafe"] = types.Unsafe
	for _, p := range packages {
		if p.ImportPath != "unsafe" {
			c.check(t, p)
		}
	}
	if binary := module + "/cmd/raftboard"; c.checked[binary+" ["+binary+".test]"] == nil {
		t.Error("go list left out the tests of the binary")
	}
}

func (c typeChecker) check(t *testing.T, p listedPackage) {
	imports := importedPackages{}
	for _, path := range p.Imports {
		imports[path] = c.checked[path]
	}
	for written, path := range p.ImportMap {
		imports[written] = c.checked[path]
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		files = append(files, c.parse(t, filepath.Join(p.Dir, name)))
	}
	config := types.Config{Importer: imports, Sizes: c.sizes, IgnoreFuncBodies: !p.needsBodies(), Error: func(err error) { t.Error(err) }}
	result, _ := config.Check(p.path(), c.fset, files, nil) // config.Error has had every error
	c.checked[p.ImportPath] = result
}

func (c typeChecker) parse(t *testing.T, path string) *ast.File {
	if c.parsed[path] == nil {
		file, err := parser.ParseFile(c.fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		c.parsed[path] = file
	}
	return c.parsed[path]
}
