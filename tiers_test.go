package raftboard_test

import (
	"go/build"
	"io/fs"
	"maps"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftboard/internal/testing/needs"
)

// stepsOfTiers returns the code of each step of .ci/run that full or release reaches. The gate is one of them.
func stepsOfTiers(t *testing.T) map[string]string {
	script, reached := readPage(t, ".ci/run"), map[string]string{}
	for names := []string{"full", "release"}; len(names) > 0; names = names[1:] {
		code := captures(`(?ms)^step_`+names[0]+`\(\)[^\n]*(.*?)^}`, script)
		if len(code) != 1 {
			t.Fatalf(".ci/run defines the step %s %d times", names[0], len(code))
		}
		reached[names[0]] = code[0]
		for _, list := range captures(`(?m)^ +(?:run|start_beside) ([a-z0-9 -]+)`, code[0]) {
			names = append(names, strings.Fields(list)...)
		}
	}
	return reached
}

func TestEveryStepBelongsToAPart(t *testing.T) {
	reached := stepsOfTiers(t)
	for _, name := range captures(`(?m)^step_(\S+)\(\)`, readPage(t, ".ci/run")) {
		if reached[name] == "" && name != "quick" {
			t.Errorf("no part runs the step %s: add it to the gate or to another part of full in .ci/run", name)
		}
	}
}

func TestEachPartHasAJobInAWorkflow(t *testing.T) {
	steps, manual := stepsOfTiers(t), readPage(t, "docs/testing.md")
	for tier, workflow := range map[string]string{"full": "nightly.yml", "release": "packages.yml"} {
		parts := slices.DeleteFunc(strings.Fields(steps[tier]), func(word string) bool { return word == "run" || word == "gate" })
		for _, part := range parts {
			if !strings.HasPrefix(part, tier+"-") {
				t.Errorf("step_%s has %q, which is no part: move it into one", tier, part)
			}
		}
		parts = slices.Insert(parts, 0, "gate")
		for _, part := range parts {
			if !strings.Contains(manual, "\n| `"+part+"` |") {
				t.Errorf("add the part %s to the table in docs/testing.md", part)
			}
			if strings.LastIndex(steps[part], "start_beside") > strings.LastIndex(steps[part], "report_beside all") {
				t.Errorf("the part %s would pass before its background steps end: add report_beside all", part)
			}
		}
		if jobs := captures(`(?m)^ +- ([a-z0-9-]+)$`, readPage(t, ".github/workflows/"+workflow)); !slices.Equal(jobs, parts) {
			t.Errorf("%s runs %v, but %s needs %v", workflow, jobs, tier, parts)
		}
	}
}

// The tests below count all that a script can run, so the steps must ask for all of it.
func TestTheTiersCallEachSuiteWithoutAFilter(t *testing.T) {
	steps := strings.Join(slices.Collect(maps.Values(stepsOfTiers(t))), "")
	for _, call := range []string{"-tags medium ./cmd/raftboard", "python.sh test", "typescript.sh test", "workers.sh",
		"ui.sh test", "deploy.sh test", "hosts.sh test",
		"compat.sh fixtures", "compat.sh logs", "compat.sh test", "compat.sh manual", "python.sh models"} {
		if !regexp.MustCompile(regexp.QuoteMeta(call) + `( -vet=off)?(['"\n]| #)`).MatchString(steps) {
			t.Errorf("no step of .ci/run has %q without a filter", call)
		}
	}
}

func TestEverySuiteHasTests(t *testing.T) {
	for _, suite := range captures(`(?m)^[^#\n]* with_suite (\S+)`, readPage(t, ".ci/run")) {
		if arguments := argumentsOfSuite(t, suite); !strings.Contains(arguments, "Test") {
			t.Errorf("the suite %s of .ci/tests selects no test: %s", suite, arguments)
		}
	}
}

func argumentsOfSuite(t *testing.T, suite string) string {
	needs.Unix(t, "it runs a bash script of CI")
	readPage(t, ".ci/tests") // so that go test notices a change, and uses no cached result
	arguments, err := exec.CommandContext(t.Context(), "bash", ".ci/tests", suite).CombinedOutput()
	if err != nil {
		t.Fatalf(".ci/tests %s: %v\n%s", suite, err, arguments)
	}
	return string(arguments)
}

// goTest is what one command go test selects.
type goTest struct {
	module, system string
	tags, packages []string
	run, skip      *regexp.Regexp
}

func parseGoTest(words []string) goTest {
	c := goTest{module: ".", system: "linux", run: regexp.MustCompile(""), skip: regexp.MustCompile("^$")}
	for i, word := range words[1:] {
		switch word = strings.Trim(word, "'"); words[i] {
		case "-C":
			c.module = word
		case "-tags":
			c.tags = strings.Split(word, ",")
		case "-run":
			c.run = regexp.MustCompile(word)
		case "-skip":
			c.skip = regexp.MustCompile(word)
		default:
			if prefix, list, _ := strings.Cut(strings.TrimSuffix(word, "}"), "{"); within(word, ".") {
				for name := range strings.SplitSeq(list, ",") {
					c.packages = append(c.packages, path.Join(c.module, prefix+name))
				}
			}
		}
	}
	return c
}

// builds tells whether the command compiles a file on the machines of CI.
func (c goTest) builds(t *testing.T, s *source) bool {
	inPackage := func(p string) bool {
		return p == s.dir || p == "..." || path.Base(p) == "..." && within(s.dir, path.Dir(p))
	}
	if within(s.dir, "tools/peerbench") != (c.module == "tools/peerbench") || !slices.ContainsFunc(c.packages, inPackage) {
		return false
	}
	target := build.Default
	target.GOOS, target.GOARCH, target.BuildTags = c.system, "amd64", c.tags
	matches, err := target.MatchFile(s.dir, path.Base(s.path))
	if err != nil {
		t.Fatal(err)
	}
	return matches
}

// codeOfTiers joins the steps and the scripts that they call.
func codeOfTiers(t *testing.T) (code string) {
	for name, step := range stepsOfTiers(t) {
		if !slices.Contains([]string{"commands-short", "seeds", "s3", "readme", "mac-like"}, name) { // these repeat tests under other conditions
			code += step
		}
	}
	const scriptName = `(tools/[\w-]+\.sh)`
	read := map[string]bool{}
	for scripts := captures(scriptName, code); len(scripts) > 0; scripts = scripts[1:] {
		if !read[scripts[0]] {
			read[scripts[0]] = true
			text := readPage(t, scripts[0])
			code, scripts = code+text, append(scripts, captures(`(?m)^\. `+scriptName, text)...)
		}
	}
	return strings.NewReplacer("\\\n", "", `"`, "", "$compat", "tools/e2e/compat").Replace(code)
}

func goTestsOfTiers(t *testing.T) (commands []goTest) {
	for _, m := range regexp.MustCompile(`(?m)^[^#\n]*?(?:with_suite (\S+) )?(tools/wine\.sh )?go (test [^#\n]*)`).FindAllStringSubmatch(codeOfTiers(t), -1) {
		suite, underWine, arguments := m[1], m[2] != "", m[3]
		if suite != "" {
			arguments += " " + argumentsOfSuite(t, suite)
		}
		command := parseGoTest(strings.Fields(arguments))
		if underWine {
			command.system = "windows"
		}
		commands = append(commands, command)
	}
	return commands
}

func TestEveryGoTestBelongsToATier(t *testing.T) {
	commands := goTestsOfTiers(t)
	for _, s := range sources(t) {
		if !s.test {
			continue
		}
		building := slices.DeleteFunc(slices.Clone(commands), func(c goTest) bool { return !c.builds(t, s) })
		for _, name := range captures(`\nfunc ((?:Test|Fuzz|Example)\w*)\(`, s.text) {
			runs := func(c goTest) bool { return c.run.MatchString(name) && !c.skip.MatchString(name) }
			if name != "TestMain" && !slices.ContainsFunc(building, runs) {
				t.Errorf("no tier runs %s of %s: give the file a build tag from docs/testing.md, or add its package to a step of .ci/run", name, s.path)
			}
		}
	}
}

func TestEveryOtherTestBelongsToATier(t *testing.T) {
	code, dashboard := codeOfTiers(t), readPage(t, "tools/ui/dashboard.test.ts")
	err := filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		file = filepath.ToSlash(file)
		if d.IsDir() && file != "." && (d.Name()[0] == '.' || d.Name() == "node_modules" || file == "tools/e2e/compat/testdata") {
			return filepath.SkipDir
		}
		switch path.Ext(file) {
		case ".txtar":
			if dir := path.Dir(file); dir != "cmd/raftboard/testdata/script" && dir != "cmd/raftboard/testdata/script-long" {
				t.Errorf("no tier runs %s: move it to cmd/raftboard/testdata/script", file)
			}
		case ".py":
			collected := strings.HasPrefix(file, "client/python/tests/test_")
			named := strings.Contains(code, "run_tests "+strings.TrimPrefix(file, "client/python/")) || strings.Contains(code, "pytest -q "+d.Name())
			if strings.Contains(readPage(t, file), "def test_") && !collected && !named {
				t.Errorf("no tier runs the tests of %s: move them to client/python/tests/test_NAME.py", file)
			}
		case ".ts", ".js":
			ofPackage := path.Dir(file) == "client/typescript/test" && strings.HasSuffix(file, ".test.ts")
			if ofPackage && strings.Contains(code, " ./*.test.js") {
				return nil
			}
			text := readPage(t, file)
			groups := captures(`export (?:async )?function (\w+Tests)\(`, text)
			called := len(groups) > 0 && !slices.ContainsFunc(groups, func(name string) bool { return !strings.Contains(dashboard, "\n"+name+"(") })
			if len(captures(`(?m)^\s*(test|it)\(`, text)) > 0 && !called && !regexp.MustCompile(` node (.* )?`+regexp.QuoteMeta(strings.TrimSuffix(d.Name(), path.Ext(file)))+`\.[jt]s`).MatchString(code) {
				t.Errorf("no tier runs the tests of %s: run it with node from a step of .ci/run, or call its NAMETests in tools/ui/dashboard.test.ts", file)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
