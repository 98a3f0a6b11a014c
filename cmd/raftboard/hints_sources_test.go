package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/hint"
)

var (
	actionInTemplate = regexp.MustCompile(`\{([a-z][a-z-]*)( [^{}]*)?\}`)
	interpolation    = regexp.MustCompile(` ?(\$?\{[^{}]*\}|%(\[\d\])?[a-z])`)
	quotedArgument   = regexp.MustCompile(` ('[^'\n]*'|"[^"\n]*")`)
	// The program's name is also a noun in sentences, and the name of a Python package.
	nameInProse = regexp.MustCompile(`(?i)\b(a|an|no|the|this|newer|older|other|import) raftboard |[/.@-]raftboard |` +
		`raftboard (import|is|has|does|may|could|made|assumes|authority|binary|commands|nodes|recovery)\b`)
	typedFlag = regexp.MustCompile(`^(?:--([a-z][a-z-]*[a-z])(?:$|=)|-([a-zA-Z])$)`)
	plainWord = regexp.MustCompile(`^[a-z][a-z-]*$`)
)

// commandsInSource finds the commands in a text of any language. X stands for what the program fills in.
func commandsInSource(text string) []string {
	text = interpolation.ReplaceAllString(nameInProse.ReplaceAllString(text, " "), " X")
	text = quotedArgument.ReplaceAllStringFunc(text, func(quoted string) string {
		if strings.Contains(quoted, "raftboard ") {
			return "\n" + quoted[2:len(quoted)-1] + "\n"
		}
		return " X"
	})
	ends := strings.NewReplacer("\\\n", "", `\`, "\n", `"`, "\n", "'", "\n", "<", "\n", "&", "\n", " -- ", "\n", "$(", "\n")
	return commandsIn(ends.Replace(text))
}

// parseHinted checks the command's name and its flags. Hints often leave arguments to the reader.
func parseHinted(root *cobra.Command, line string) error {
	words := strings.Fields(line)[1:]
	cmd, rest, _ := root.Find(words)
	if !cmd.HasParent() || cli.OnlyGroups(cmd) {
		if len(rest) > 0 && plainWord.MatchString(rest[0]) {
			return fmt.Errorf("%s has no command %s", cmd.CommandPath(), rest[0])
		}
		if slices.Contains(rest, "X") { // the command itself varies
			return nil
		}
	}
	for _, word := range rest {
		m := typedFlag.FindStringSubmatch(word)
		if m == nil || word == "--help" || word == "--version" {
			continue
		}
		if cmd.Flag(m[1]) == nil && cmd.Flags().ShorthandLookup(m[2]) == nil && root.PersistentFlags().ShorthandLookup(m[2]) == nil {
			return fmt.Errorf("%s has no flag %s", cmd.CommandPath(), word)
		}
	}
	return nil
}

// joinedText is the value of a string literal, or of a sum with {} for the parts that are no literals.
func joinedText(e ast.Expr) string {
	if sum, is := e.(*ast.BinaryExpr); is && sum.Op == token.ADD {
		return joinedText(sum.X) + joinedText(sum.Y)
	}
	if literal, is := e.(*ast.BasicLit); is && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value)
		return text
	}
	return "{}"
}

func spellOutActions(template string) string {
	return actionInTemplate.ReplaceAllStringFunc(template, func(call string) string {
		m := actionInTemplate.FindStringSubmatch(call)
		if command := hint.Actions[m[1]].Command; command != "" {
			return "`raftboard " + command + m[2] + "`"
		}
		return call
	})
}

// textsOf lists the strings of a Go file, or the lines of a file in another language.
func textsOf(path string) (texts []string, err error) {
	source, err := os.ReadFile(path)
	if err != nil || filepath.Ext(path) != ".go" {
		return strings.Split(string(source), "\n"), err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(file, func(n ast.Node) bool {
		if e, is := n.(ast.Expr); is {
			if text := joinedText(e); text != "{}" {
				texts = append(texts, spellOutActions(text))
			}
		}
		return true
	})
	return texts, nil
}

// productSources lists the files whose texts a user may see.
func productSources(t *testing.T) (paths []string) {
	for _, dir := range []string{"cmd/raftboard", "client", "fsm", "gateway", "internal", "node", "transport"} {
		err := filepath.WalkDir(filepath.Join("../..", dir), func(path string, _ fs.DirEntry, err error) error {
			name := filepath.Base(path)
			if slices.Contains([]string{"node_modules", ".venv", "dist", "test", "tests", "testdata"}, name) {
				return fs.SkipDir
			}
			testOrGenerated := strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".pb.go")
			if !testOrGenerated && slices.Contains([]string{".go", ".py", ".ts", ".js"}, filepath.Ext(name)) {
				paths = append(paths, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

func TestEveryCommandThatASourceNamesExistsWithItsFlags(t *testing.T) {
	t.Parallel()
	root, seen := testApp().root(), map[string]int{}
	root.InitDefaultHelpCmd()
	for _, path := range productSources(t) {
		texts, err := textsOf(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range texts {
			if !strings.Contains(text, "raftboard ") {
				continue
			}
			for _, line := range commandsInSource(text) {
				seen[filepath.Ext(path)]++
				if err := parseHinted(root, line); err != nil {
					t.Errorf("%s names %q, but %v (if it is no command, add it to nameInProse)", path, line, err)
				}
			}
		}
	}
	for language, least := range map[string]int{".go": 500, ".py": 30, ".ts": 10, ".js": 5} {
		if seen[language] < least {
			t.Errorf("only %d commands were found in %s files: is the search right?", seen[language], language)
		}
	}
}

func TestAWrongCommandIsNoticedInEachLanguage(t *testing.T) {
	root := testApp().root()
	for _, text := range []string{
		"start it with raftboard dev --grpc-addr %s --unsafe-no-auth-on-network",
		spellOutActions("{get $key --until-empty} shows it"),
		`command = f"raftboard board setings -b {board}"`,
		`command = f"raftboard board settings '{prefix}/**:mode=shared' -Z"`,
		"throw new Error(`run \\`raftboard why ${key} --parked\\``);",
		"<code>raftboard enlist ${name}</code>",
	} {
		if lines := commandsInSource(text); len(lines) != 1 || parseHinted(root, lines[0]) == nil {
			t.Errorf("%s passed as %q", text, lines)
		}
	}
}
