package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var (
	gitFiles  = flag.Int("git-files", 10_000, "the files in the repository of BenchmarkGit")
	gitItems  = flag.Int("git-items", 10, "the items in one turn of BenchmarkGit")
	gitRounds = flag.Int("git-rounds", 5, "the turns that each side of BenchmarkGit/time gets")
	gitSerial = flag.String("git-serial", "", "another build of raftboard, for the side of BenchmarkGit/train that checks one item at a time")
)

const gitAgent = `echo $RAFTBOARD_KEY >${RAFTBOARD_KEY#claims/}`

// bareItem is the least that lands an item from a tree of its own. Nobody else pushes, so it needs no rebase.
// It has no second fetch, no landing ref, and no cleaning before the check.
const bareItem = `
git fetch -q origin agents
git worktree add -q --detach ../trees/bare origin/agents
cd ../trees/bare
sh -c '` + gitAgent + `'
git add -A
git commit -qm item
[ -z "$CHECK" ] || sh -c "$CHECK"
git push -q origin HEAD:agents
cd ../../clone
git worktree remove --force ../trees/bare
`

// gitBench is a cluster, and a clone whose remote is on the same disk.
type gitBench struct {
	jobCluster
	home string
}

func startGitBench(b *testing.B) gitBench {
	binary, err := exec.LookPath("raftboard")
	if err != nil {
		b.Fatal(err)
	}
	g := gitBench{startJobCluster(b, binary), b.TempDir()}
	for i := range *gitFiles {
		name := fmt.Sprintf("%s/clone/dir%d/file%d", g.home, i/20, i)
		g.check(os.MkdirAll(filepath.Dir(name), 0o700))
		g.check(os.WriteFile(name, []byte(strings.Repeat(fmt.Sprintf("a line of file %d\n", i), 100)), 0o600))
	}
	g.shell(`git config --global user.name Ada; git config --global user.email ada@example.com; git config --global gc.auto 0
		git init -q -b agents; git add .; git commit -qm first; git gc -q
		git clone -q --bare --no-local . ../remote.git; git remote add origin ~/remote.git; mkdir ../trees`)
	return g
}

func (g gitBench) run(cmd *exec.Cmd) (output string, seconds float64) {
	cmd.Dir = g.home + "/clone"
	cmd.Env = append(cmd.Environ(), "HOME="+g.home, "XDG_CONFIG_HOME=", "GIT_CONFIG_NOSYSTEM=1", "RAFTBOARD_TREES="+g.home+"/trees")
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		g.b.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out), time.Since(began).Seconds()
}

func (g gitBench) shell(script string) (output string, seconds float64) {
	return g.run(exec.Command("sh", "-ec", script))
}

func (g gitBench) number(script string) float64 {
	out, _ := g.shell(script)
	n, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
	g.check(err)
	return n
}

// land times a worker from its start to its exit.
func (g gitBench) land(name string, items, slots int, check string) (seconds float64) {
	args := []string{"--git=agents", fmt.Sprint("-j=", slots)}
	if check != "" {
		args = append(args, "--check", check)
	}
	_, seconds = g.run(g.worker(name, items, append(args, "--", "sh", "-c", gitAgent)...))
	if landed := g.number("git -C ../remote.git rev-list --count agents -- '" + name + "-*'"); int(landed) != items {
		g.b.Fatalf("%v of %d items landed", landed, items)
	}
	return seconds
}

// BenchmarkGit lands items that each add a file. The remote is local and the checks do no work, so the times are the best case.
// In a small repository the ratio to bare Git is higher, because the worker's further Git commands take a fixed time.
func BenchmarkGit(b *testing.B) {
	b.Run("time", func(b *testing.B) { startGitBench(b).compareWithBareGit("") })
	b.Run("time-checked", func(b *testing.B) { startGitBench(b).compareWithBareGit("true") })
	b.Run("checks", func(b *testing.B) {
		g, items := startGitBench(b), 6**gitItems
		seconds := g.land("a", items, 20, "echo >>~/checks")
		b.ReportMetric(g.number("wc -l <~/checks")/float64(items), "checks/item")
		b.ReportMetric(seconds/float64(items), "s/item")
	})
	b.Run("train", func(b *testing.B) { startGitBench(b).compareWithSerialChecks(false) })
	b.Run("train-failing", func(b *testing.B) { startGitBench(b).compareWithSerialChecks(true) })
	for _, items := range []int{*gitItems, 10 * *gitItems} {
		b.Run(fmt.Sprint("disk-", items), func(b *testing.B) { startGitBench(b).measureDisk(items) })
	}
}

// compareWithBareGit lets the two sides take turns to go first, so that both meet the same noise.
func (g gitBench) compareWithBareGit(check string) {
	var ratios, worker, bare []float64
	for round := range *gitRounds {
		for turn := range 2 {
			if turn == round%2 {
				worker = append(worker, g.land(fmt.Sprint("a", round), *gitItems, 1, check))
				continue
			}
			_, seconds := g.shell(fmt.Sprintf("CHECK=%s; for i in $(seq %d); do export RAFTBOARD_KEY=bare%d-$i %s done", check, *gitItems, round, bareItem))
			bare = append(bare, seconds)
		}
		ratios = append(ratios, worker[round]/bare[round])
	}
	median := func(of []float64) float64 { return slices.Sorted(slices.Values(of))[len(of)/2] }
	g.b.Logf("the ratios are %.2f", ratios)
	g.b.ReportMetric(median(ratios), "x-bare")
	g.b.ReportMetric(median(worker)/float64(*gitItems), "s/item")
	g.b.ReportMetric(median(bare)/float64(*gitItems), "bare-s/item")
}

// compareWithSerialChecks uses a check that waits 5 s. If items are to fail, it refuses every commit with the file of a tenth item.
func (g gitBench) compareWithSerialChecks(failing bool) {
	items := 8 * *gitItems
	check, good := "echo >>~/checks; sleep 5", items
	if failing {
		check, good = check+"; ! ls | grep -e '-.*5$'", items-items/10
	}
	timeOf := func(name, binary string, flags ...string) float64 {
		g.shell("rm -f ~/checks")
		worker := g.worker(name, items, append(flags, "--git=agents", "-j=16", "--max-attempts=1", "--check", check, "--", "sh", "-c", gitAgent)...)
		cmd := exec.Command("sh", slices.Concat([]string{"-c", `"$@" || test $? = 4`, "sh", cmp.Or(binary, worker.Path)}, worker.Args[1:])...)
		cmd.Env = worker.Env
		_, seconds := g.run(cmd)
		if landed := g.number("git -C ../remote.git rev-list --count agents -- '" + name + "-*'"); int(landed) != good {
			g.b.Fatalf("%v items landed, want %d", landed, good)
		}
		g.b.ReportMetric(seconds, name+"-s")
		return seconds
	}
	serial := timeOf("serial", *gitSerial)
	g.b.ReportMetric(serial/timeOf("train", "", "--parallel-checks=8"), "x-serial")
	g.b.ReportMetric(g.number("wc -l <~/checks")/float64(items), "checks/item")
}

// measureDisk reports what four slots add to the clone and the trees. Each check takes a sample, while the other slots fill the line.
func (g gitBench) measureDisk(items int) {
	const usedKiB = "du -skc ~/clone/.git ~/trees 2>/dev/null | tail -n 1 | cut -f 1" // files vanish while du counts
	before := g.number(usedKiB)
	g.land("a", items, 4, usedKiB+" >>~/samples")
	g.b.ReportMetric(g.number("du -sk --exclude=.git . | cut -f 1")/1024, "tree-MiB")
	g.b.ReportMetric((g.number("sort -n ~/samples | tail -n 1")-before)/1024, "peak-MiB")
	g.b.ReportMetric((g.number(usedKiB)-before)/1024, "final-MiB")
}
