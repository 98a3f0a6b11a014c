package raftboard_test

import (
	"fmt"
	"go/ast"
	"go/token"
	"strings"
	"testing"
)

// The files of release 0.1.0 have this many such lines, and get no tidying.
const denseLinesOfFirstRelease = 262

// A reader has to work out what each of several unnamed conditions is for. A flat list of alternatives can read well,
// so the test bounds the share of such lines, and forbids none.
func TestFewLinesHaveFourOrMoreConditions(t *testing.T) {
	var dense []string
	lines := 0
	for _, s := range sources(t) {
		if !s.test {
			lines += strings.Count(s.text, "\n")
			dense = append(dense, denseLines(s)...)
		}
	}
	if newer := len(dense) - denseLinesOfFirstRelease; newer*1000 > lines {
		t.Errorf("%d newer lines in %d have four or more conditions, which is over 1 in 1,000. Give the conditions of yours names. These are all such lines:\n%s",
			newer, lines, strings.Join(dense, "\n"))
	}
}

func denseLines(s *source) (places []string) {
	operators := map[int]int{}
	ast.Inspect(s.file, func(node ast.Node) bool {
		if e, ok := node.(*ast.BinaryExpr); ok && (e.Op == token.LAND || e.Op == token.LOR) {
			line := s.fset.Position(e.OpPos).Line
			if operators[line]++; operators[line] == 3 {
				places = append(places, fmt.Sprintf("%s:%d", s.path, line))
			}
		}
		return true
	})
	return places
}
