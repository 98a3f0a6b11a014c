package raftboard_test

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"raftboard/internal/hint"
)

var (
	shellWords  = regexp.MustCompile(`raftboard [a-z]|(^| )--[a-z]`)
	namedAction = regexp.MustCompile(`\{([a-z][a-z-]*)[ }]`)
)

// literalsIn lists the string literals below a node.
func literalsIn(root ast.Node) (texts []string) {
	ast.Inspect(root, func(n ast.Node) bool {
		if lit, is := n.(*ast.BasicLit); is && lit.Kind == token.STRING {
			text, _ := strconv.Unquote(lit.Value)
			texts = append(texts, text)
		}
		return true
	})
	return texts
}

func checkActions(t *testing.T, path, template string) {
	t.Helper()
	for _, m := range namedAction.FindAllStringSubmatch(template, -1) {
		if _, known := hint.Actions[m[1]]; !known {
			t.Errorf("%s: %q names the action %s, which internal/hint/actions.go lacks", path, template, m[1])
		}
	}
}

func TestTheStateMachineWordsNoShellCommand(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !within(s.dir, "fsm") || s.path == "fsm/pb/backup.go" { // package hint imports that one, and a backup has no route
			continue
		}
		if s.path == "fsm/trigger/stall.go" { // a notice is stored, so its words must not follow the table of actions
			continue
		}
		if s.path == "fsm/pb/scope.go" { // its braces belong to the patterns of a scope, and name no action
			continue
		}
		for _, text := range literalsIn(s.file) {
			if shellWords.MatchString(text) {
				t.Errorf("%s: %q words a command or a flag: name an action of internal/hint/actions.go instead", s.path, text)
			}
			checkActions(t, s.path, text)
		}
	}
}

// called is the name of the function that a node calls, with its receiver or package if that is a plain name.
func called(n ast.Node) (qualifier, name string, args []ast.Expr) {
	call, is := n.(*ast.CallExpr)
	if !is {
		return "", "", nil
	}
	fun, is := call.Fun.(*ast.SelectorExpr)
	if !is {
		return "", "", nil
	}
	if x, is := fun.X.(*ast.Ident); is {
		qualifier = x.Name
	}
	return qualifier, fun.Sel.Name, call.Args
}

func TestEveryTemplateNamesKnownActionsAndGetsItsArguments(t *testing.T) {
	seen := 0
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			qualifier, name, args := called(n)
			if s.test || len(args) == 0 || name != "Hint" && name != "Suggest" && qualifier+"."+name != "hint.New" {
				return true
			}
			if template := strings.Join(literalsIn(args[0]), ""); template != "" {
				seen++
				checkActions(t, s.path, template)
				if names := hint.Names(template); len(names) != len(args)-1 {
					t.Errorf("%s: %q takes %v, and gets %d arguments", s.path, template, names, len(args)-1)
				}
			}
			return true
		})
	}
	if seen < 100 {
		t.Errorf("only %d templates were found: is the search right?", seen)
	}
}

// A command that is spelled out gets no global flags, so it would reach another board.
func TestTheCommandLineSpellsOutNoActionInAHint(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !within(s.dir, "cmd/raftboard/internal") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			_, name, _ := called(n)
			if field, is := n.(*ast.KeyValueExpr); is {
				if key, is := field.Key.(*ast.Ident); is {
					name = key.Name
				}
			}
			if !slices.Contains([]string{"Hint", "Suggest", "Usagef", "Refusal", "Hinted"}, name) {
				return true
			}
			for _, text := range literalsIn(n) {
				for action, a := range hint.Actions {
					if a.Flags != 0 && strings.Contains(text, "raftboard "+a.Command) && !strings.Contains(text, "--help") {
						t.Errorf("%s: %q: give Console.Hint an action such as {%s} instead", s.path, text, action)
					}
				}
			}
			return true
		})
	}
}
