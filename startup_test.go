package raftboard_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// globalValues returns the value of each global constant and variable outside tests, by package and name.
// A name that several platforms declare has several values.
func globalValues(t *testing.T) map[string]map[string][]ast.Expr {
	t.Helper()
	all := map[string]map[string][]ast.Expr{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		if all[s.dir] == nil {
			all[s.dir] = map[string][]ast.Expr{}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok {
				for i, value := range spec.Values {
					name := spec.Names[i].Name
					all[s.dir][name] = append(all[s.dir][name], value)
				}
				return false
			}
			_, function := n.(*ast.FuncDecl)
			return !function
		})
	}
	return all
}

// callsAtStart returns the calls in the values of globals, without those that wait in a function.
func callsAtStart(values []ast.Expr, prefix string) (calls []*ast.CallExpr) {
	for _, value := range values {
		ast.Inspect(value, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && strings.HasPrefix(types.ExprString(call.Fun), prefix) {
				calls = append(calls, call)
			}
			_, function := n.(*ast.FuncLit)
			return !function
		})
	}
	return calls
}

func TestNoRegularExpressionIsCompiledWhenAProgramStarts(t *testing.T) {
	for dir, globals := range globalValues(t) {
		for name, values := range globals {
			if !within(dir, "jepsen", "tools") && callsAtStart(values, "regexp.MustCompile") != nil {
				t.Errorf("%s: every command would compile %s; use lazyregexp.New", dir, name)
			}
		}
	}
}

func TestEveryLazyRegularExpressionCompiles(t *testing.T) {
	checked := 0
	for dir, globals := range globalValues(t) {
		for name, values := range globals {
			for _, call := range callsAtStart(values, "lazyregexp.New") {
				checked++
				if _, err := regexp.Compile(textOf(t, call, globals)); err != nil {
					t.Errorf("%s: %s: %v", dir, name, err)
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("only %d expressions were found", checked)
	}
}

// textOf works out a sum of literals, constants and other lazy expressions.
func textOf(t *testing.T, e ast.Expr, globals map[string][]ast.Expr) string {
	t.Helper()
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return textOf(t, e.X, globals) + textOf(t, e.Y, globals)
		}
	case *ast.Ident:
		if values := globals[e.Name]; len(values) == 1 {
			return textOf(t, values[0], globals)
		}
	case *ast.CallExpr:
		if types.ExprString(e.Fun) == "lazyregexp.New" {
			return textOf(t, e.Args[0], globals)
		}
		if method, ok := e.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "String" {
			return textOf(t, method.X, globals)
		}
	}
	t.Errorf("%s cannot be checked: build the expression from literals and constants of its package", types.ExprString(e))
	return ""
}
