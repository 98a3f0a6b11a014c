package raftboard_test

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// A release freezes these names although no user needs them, so their number should not grow by accident.
const namesNotForUsers = 3889

func TestPackagesThatAreNotForUsersExportNoMoreNames(t *testing.T) {
	forUsers := []string{"client", "client/typed", "client/typed/boardtest", "fsm/pb", "transport", "transport/certs", "transport/pb"}
	names := 0
	for _, s := range sources(t) {
		if !s.test && s.file.Name.Name != "main" && !strings.Contains("/"+s.path, "/internal/") && !slices.Contains(forUsers, s.dir) {
			names += exportedNames(s.file)
		}
	}
	if names != namesNotForUsers {
		t.Errorf("the packages that are not for users export %d names, not %d. Move new ones under an internal folder. "+
			"If one must be a method or field of a released type, or you have removed some, change namesNotForUsers", names, namesNotForUsers)
	}
}

// exportedNames counts the declarations, methods and fields of a file that other packages can name.
func exportedNames(file *ast.File) (count int) {
	add := func(names ...*ast.Ident) {
		for _, name := range names {
			if name.IsExported() {
				count++
			}
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil || ast.IsExported(strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*")) {
				add(n.Name)
			}
		case *ast.ValueSpec:
			add(n.Names...)
		case *ast.Field:
			add(n.Names...)
		case *ast.TypeSpec:
			add(n.Name)
			return n.Name.IsExported()
		default:
			return true
		}
		return false
	})
	return count
}
