package main

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
)

// runsVariable names the directory in which each process of the tests leaves its arguments.
const runsVariable = "TEST_RUNS_DIR"

// recordedMain leaves its record before it runs, because tests kill servers and watches. A command
// line that was refused as written, or that reached no node, has not exercised its flags.
func recordedMain() int {
	dir := os.Getenv(runsVariable)
	if dir == "" {
		return realMain()
	}
	record, err := os.CreateTemp(dir, "")
	if err != nil { // a lost record can only make the check fail
		return realMain()
	}
	_, _ = record.WriteString(strings.Join(os.Args[1:], "\x00"))
	_ = record.Close()
	status := realMain()
	if status == exitcode.Usage || status == exitcode.Unacceptable || status == exitcode.Unavailable {
		_ = os.Remove(record.Name())
	}
	return status
}

// everyFlagIsRun fails a run of the whole package with the tag medium, unless some process was given each documented flag.
type everyFlagIsRun struct{ *testing.M }

func (m everyFlagIsRun) Run() int {
	flag.Parse()
	// No process of a test may find the developer's profiles. Nothing can be created below this name.
	if err := cmp.Or(os.Unsetenv("RAFTBOARD_PROFILE"), os.Setenv("RAFTBOARD_CONFIG_DIR", os.DevNull)); err != nil {
		panic(err)
	}
	for _, filter := range []string{"test.run", "test.skip", "test.list"} {
		if !allScripts || flag.Lookup(filter).Value.String() != "" {
			return m.M.Run()
		}
	}
	dir, err := os.MkdirTemp("", "raftboard-runs")
	if err = cmp.Or(err, os.Setenv(runsVariable, dir)); err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	status := m.M.Run()
	if missing := flagsNotRun(dir); len(missing) > 0 {
		fmt.Printf("FAIL: no test runs these flags; add them to a script in testdata/script:\n\t%s\n", strings.Join(missing, "\n\t"))
		return 1
	}
	return status
}

func flagsNotRun(dir string) []string {
	root, missing := testApp().root(), map[*pflag.Flag]string{}
	var collect func(*cobra.Command)
	collect = func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !c.Hidden {
				missing[f] = c.CommandPath() + " --" + f.Name
			}
		})
		for _, child := range c.Commands() {
			collect(child)
		}
	}
	collect(root)
	records, _ := os.ReadDir(dir)
	for _, record := range records {
		line, _ := os.ReadFile(filepath.Join(dir, record.Name()))
		if c, args, err := root.Find(strings.Split(string(line), "\x00")); err == nil && !slices.Contains(args, "--help") {
			_ = c.Flags().ParseAll(args, func(f *pflag.Flag, _ string) error {
				delete(missing, f)
				return nil
			})
		}
	}
	return slices.Sorted(maps.Values(missing))
}

func TestAFlagCountsOnlyForTheCommandThatRanWithIt(t *testing.T) {
	t.Parallel()
	dir, work := t.TempDir(), t.TempDir()
	for _, line := range []string{"cert ca --out certs -q", "cert ca --force --nonsense", "cert ca --name x --help"} {
		raftboard(t, work, []string{runsVariable + "=" + dir}, strings.Fields(line)...)
	}
	missing := flagsNotRun(dir)
	for name, ran := range map[string]bool{"cert ca --out": true, "--quiet": true, "cert issue --out": false, "cert ca --force": false, "cert ca --name": false} {
		if slices.Contains(missing, "raftboard "+name) == ran {
			t.Errorf("%s: counted as run is %v", name, !ran)
		}
	}
}
