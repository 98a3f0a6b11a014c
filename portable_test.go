//go:build long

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
	"testing"
)

// A cross-compilation takes minutes. Checking the types takes seconds, and finds a missing system call too.
func TestTheBinaryTypeChecksOnOtherPlatforms(t *testing.T) {
	for system, arch := range map[string]string{"windows": "amd64", "darwin": "arm64", "linux": "arm64"} {
		t.Run(system, func(t *testing.T) {
			list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap", "./cmd/raftboard")
			list.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
			list.Stderr = t.Output()
			listed, err := list.Output()
			if err != nil {
				t.Fatal(err)
			}
			fset, checked := token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}
			for packages := json.NewDecoder(bytes.NewReader(listed)); packages.More(); { // imports come first
				p := listedPackage{checked: checked}
				if err := packages.Decode(&p); err != nil {
					t.Fatal(err)
				}
				if err := p.check(fset, arch); err != nil {
					t.Fatal(err)
				}
			}
			if checked[module+"/cmd/raftboard"] == nil {
				t.Error("go list left out the binary")
			}
		})
	}
}

type listedPackage struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	checked         map[string]*types.Package
}

func (p listedPackage) Import(path string) (*types.Package, error) {
	if vendored, ok := p.ImportMap[path]; ok {
		path = vendored
	}
	return p.checked[path], nil
}

func (p listedPackage) check(fset *token.FileSet, arch string) (err error) {
	if p.checked[p.ImportPath] != nil {
		return nil
	}
	files := make([]*ast.File, len(p.GoFiles))
	for i, name := range p.GoFiles {
		if files[i], err = parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution); err != nil {
			return err
		}
	}
	config := types.Config{Importer: p, Sizes: types.SizesFor("gc", arch), IgnoreFuncBodies: !within(p.ImportPath, module)}
	p.checked[p.ImportPath], err = config.Check(p.ImportPath, fset, files, nil)
	return err
}
