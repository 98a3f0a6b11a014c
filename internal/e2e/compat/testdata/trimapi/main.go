// Command trimapi shrinks the export file that "apidiff -m -w" has written, and prints the result to standard output.
// It leaves out source positions, which hold local paths, and what apidiff ignores: internal packages, and the
// contents of the structs that a package imports.
package main

import (
	"archive/zip"
	"bytes"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"os"
	"strings"

	"golang.org/x/tools/go/gcexportdata"
)

func main() {
	in, err := zip.OpenReader(os.Args[1])
	check(err)
	out := zip.NewWriter(os.Stdout)
	for _, file := range in.File {
		path, isPackage := strings.CutSuffix(file.Name, ".x")
		if !isPackage {
			check(out.Copy(file))
		} else if !strings.Contains(path+"/", "/internal/") {
			data, err := fs.ReadFile(in, file.Name)
			check(err)
			whole := map[string]*types.Package{}
			read(data, path, whole)
			pkg := read(data, path, emptyStructs(whole, path))
			entry, err := out.Create(file.Name)
			check(err)
			check(gcexportdata.Write(entry, token.NewFileSet(), pkg))
		}
	}
	check(out.Close())
}

// read decodes the export data of one package. It reuses the types that imports has, and adds the others to imports.
func read(data []byte, path string, imports map[string]*types.Package) *types.Package {
	pkg, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), imports, path)
	check(err)
	return pkg
}

// emptyStructs makes stand-ins for the structs of all packages but one. Otherwise each package would repeat most of the module.
// A struct that is embedded or aliased lends its fields and methods to another type, so it gets no stand-in and stays whole.
func emptyStructs(packages map[string]*types.Package, except string) map[string]*types.Package {
	lenders, standIns := embeddedOrAliased(packages), map[string]*types.Package{}
	for path, pkg := range packages {
		if path == except || pkg == types.Unsafe {
			continue
		}
		standIn := types.NewPackage(path, pkg.Name())
		standIns[path] = standIn
		for _, name := range pkg.Scope().Names() {
			named, ok := pkg.Scope().Lookup(name).Type().(*types.Named)
			if !ok || lenders[named] || named.TypeParams() != nil {
				continue
			}
			if _, ok := named.Underlying().(*types.Struct); !ok {
				continue
			}
			var fields []*types.Var
			if !types.Comparable(named) { // apidiff reports a type that ceases to be comparable
				fields = append(fields, types.NewField(token.NoPos, standIn, "_", types.NewSlice(types.Typ[types.Int]), false))
			}
			standIn.Scope().Insert(types.NewNamed(types.NewTypeName(token.NoPos, standIn, name, nil), types.NewStruct(fields, nil), nil).Obj())
		}
	}
	return standIns
}

func embeddedOrAliased(packages map[string]*types.Package) map[types.Type]bool {
	found := map[types.Type]bool{}
	for _, pkg := range packages {
		for _, name := range pkg.Scope().Names() {
			declared := pkg.Scope().Lookup(name).Type()
			if alias, ok := declared.(*types.Alias); ok {
				found[types.Unalias(alias)] = true
			}
			if outer, ok := declared.Underlying().(*types.Struct); ok {
				for field := range outer.Fields() {
					inner := field.Type()
					if pointer, ok := inner.(*types.Pointer); ok {
						inner = pointer.Elem()
					}
					found[inner] = found[inner] || field.Embedded()
				}
			}
		}
	}
	return found
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
