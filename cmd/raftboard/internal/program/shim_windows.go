package program

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const (
	shimStart = `^@ECHO off GOTO start :find_dp0 SET dp0=%~dp0 EXIT /b :start SETLOCAL CALL :find_dp0 `
	shimNode  = `IF EXIST "%dp0%\\node\.exe" \( SET "_prog=%dp0%\\node\.exe" \) ELSE \( SET "_prog=node" (?:SET PATHEXT=\S+ )?\) ` +
		`endLocal & goto #_undefined_# 2>NUL \|\| title %COMSPEC% & (?:set PATHEXT=\S+ & )?"%_prog%" ((?:[-\w=.]+ )*)`
	shimEnd = `"%dp0%\\([^"%]+)" %\*\s*$`
)

// constant: the whole batch file that npm writes for a command of a package. It captures the part that starts Node,
// Node's options, and the package's file.
var npmShim = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(shimStart+"("+shimNode+")?"+shimEnd, " ", `\s+`))
})

// behindShim returns the command that a batch file of npm would start, or nil for any other file. npm installs coding
// agents in this way, and their prompts and JSON arguments would not survive cmd.
func behindShim(path, text string) []string {
	parts := npmShim().FindStringSubmatch(text)
	if parts == nil {
		return nil
	}
	dir := filepath.Dir(path)
	usesNode, options, file := parts[1] != "", strings.Fields(parts[2]), filepath.Join(dir, parts[3])
	if !usesNode {
		if hasExtension(file, ".exe") {
			return []string{file}
		}
		return nil
	}
	for _, name := range []string{filepath.Join(dir, "node.exe"), "node"} {
		if node, err := lookPath(name); err == nil && hasExtension(node, ".exe") {
			return slices.Concat([]string{node}, options, []string{file})
		}
	}
	return nil
}
