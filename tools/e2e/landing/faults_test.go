//go:build deploy

package landing_test

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/jepsen/planted/table"
	"raftboard/tools/e2e/machines"
)

// prepare installs the scripts, and gives some machines the login of a plain worker.
func prepare(t *testing.T, n *machines.Network, workers ...string) *machines.Machine {
	t.Helper()
	workstation := n.On("workstation")
	workstation.Run("cp -r " + machines.Quote(machines.Repository(t)) + "/tools/e2e/landing/testdata /run/scripts")
	for _, name := range workers {
		n.On(name).Paste("raftboard login STRING", workstation.Run("raftboard invite worker-"+name))
	}
	return workstation
}

// play runs a script of testdata on a board of its own.
func play(t *testing.T, workstation *machines.Machine, board, script string, patience time.Duration) *evidence {
	t.Helper()
	runScript(t, workstation, board, script, patience)
	return gather(t, workstation, board)
}

func runScript(t *testing.T, workstation *machines.Machine, board, script string, patience time.Duration) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := workstation.Try(fmt.Sprintf("tail -n 25 /run/%[1]s.log /run/%[1]s/*.log; raftboard watch -b %[1]s --from 1 --no-follow | tail -n 40", board))
			t.Log(logs)
		}
	})
	// A machine ends a command after some minutes, so the script runs in the background.
	status, err := workstation.Try(fmt.Sprintf(`mkfifo /run/%[1]s.exit
		(set +e; RAFTBOARD_BOARD=%[1]s timeout %.0[2]f /run/scripts/%[3]s; echo $? >/run/%[1]s.exit) &>/run/%[1]s.log &`, board, patience.Seconds(), script))
	for err == nil && status == "" {
		status, err = workstation.Try("timeout 4m cat /run/" + board + ".exit || (($? == 124))")
	}
	if err != nil || status != "0\n" {
		t.Fatalf("%s ended with %s (%v)", script, strings.TrimSpace(status), err)
	}
}

func wantClean(t *testing.T, e *evidence, items int) {
	t.Helper()
	if len(e.needs) != items {
		t.Errorf("the board has %d items, want %d", len(e.needs), items)
	}
	for rule, violations := range e.judge() {
		t.Errorf("%s: %s", rule, strings.Join(violations, "\n"))
	}
}

var stepsOfFinishedWork = []string{"land.secured", "land.locked", "land.proposed", "check", "land.checked", "land.pushed", "land.completed", "land.published"}

// wantOneRun wants finished work to outlast its worker.
func wantOneRun(t *testing.T, e *evidence, fault, step string) {
	t.Helper()
	again := slices.ContainsFunc(e.journal["wrote"], func(line []string) bool { return keyOf(line[0]) == "claims/a" && line[0] != "a@1" })
	if again && fault != "cancel" && fault != "fail" && slices.Contains(stepsOfFinishedWork, step) {
		t.Errorf("the agent ran again: %v", e.journal["wrote"])
	}
}

func TestAFaultAtEachStep(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "raftboard")
	if out, err := exec.Command("go", "build", "-tags", "faults", "-o", binary, "raftboard/cmd/raftboard").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Setenv("RAFTBOARD_BIN", binary)
	names := []string{"m1", "m2", "m3", "m4", "m5", "m6"}
	n := machines.New(t, append(names, "workstation", "n1")...)
	n.On("n1").Run(machines.Blocks(t, machines.DeployPage, "With the Debian package")[0])
	login := machines.Blocks(t, machines.DeployPage, "3. Log in")
	n.On("workstation").Paste(login[1], n.On("n1").Run(login[0]))
	workstation := prepare(t, n, names...)

	// A case mostly waits for a lease to end, so as many run at once as there are machines, whatever -parallel says.
	idle := make(chan string, len(names))
	for _, name := range names {
		idle <- name
	}
	var cases sync.WaitGroup
	defer cases.Wait()
	start := func(name, script, args string, want func(*testing.T, *evidence)) {
		machine := <-idle
		cases.Go(func() {
			defer func() { idle <- machine }()
			t.Run(name, func(t *testing.T) {
				want(t, play(t, workstation, strings.ToLower(name), script+" "+machine+" "+args, 3*time.Minute))
			})
		})
	}

	for _, fault := range []string{"cut-off", "suspend", "kill", "cancel"} {
		for _, step := range append(table.LandingPoints(), "start", "setup", "agent", "commit-hook", "check", "branch-push") {
			start(fault+"-"+step, "step.sh", fault+" "+step, func(t *testing.T, e *evidence) {
				wantClean(t, e, 2)
				if !slices.Contains([]string{"start", "land.completed", "branch-push", "land.published"}, step) && e.endings["a@1"] == "complete" {
					t.Error("the attempt completed in spite of the fault")
				}
				wantOneRun(t, e, fault, step)
			})
		}
	}
	inTrain := func(fault, step string) {
		start("train-"+fault+"-"+step, "train.sh", fault+" "+step, func(t *testing.T, e *evidence) {
			wantClean(t, e, 3)
			if wantOneRun(t, e, fault, step); e.endings["front@1"] != "complete" || e.endings["back@1"] != "complete" {
				t.Errorf("the fault has cost another item an attempt: %v", e.endings)
			}
		})
	}
	for _, fault := range []string{"suspend", "kill", "cancel"} {
		for _, step := range stepsOfFinishedWork {
			inTrain(fault, step)
		}
	}
	inTrain("fail", "check")
	start("M65", "train.sh", "fail check M65", func(t *testing.T, e *evidence) {
		if v := e.judge(); v["checked"] == nil || v["fenced"] == nil {
			t.Errorf("an item that lands on a failed one must break the rules checked and fenced, but the verdict is %v", v)
		}
	})
	start("M63", "step.sh", "kill land.pushed M63", func(t *testing.T, e *evidence) {
		if v := e.judge(); v["once"] == nil || v["fenced"] == nil {
			t.Errorf("a worker that pushes first must break the rules once and fenced, but the verdict is %v", v)
		}
	})
	start("spoiled", "step.sh", "suspend land.committed", func(t *testing.T, _ *evidence) {
		// Each rule must object to one spoiled fact of a real run.
		for rule, spoil := range map[string]func(*evidence){
			"once":     func(e *evidence) { e.commits = e.commits[:len(e.commits)-1] },
			"fenced":   func(e *evidence) { e.endings[e.done[0]] = "cancel" },
			"checked":  func(e *evidence) { e.journal["passed"] = e.journal["passed"][:1] },
			"named":    func(e *evidence) { e.named[e.done[0]] = e.named[e.done[1]] },
			"kept":     func(e *evidence) { e.journal["pushed"][0][0] = "another" },
			"stray":    func(e *evidence) { e.commits[0].files[0] = "built" },
			"needs":    func(e *evidence) { e.needs["claims/a"] = e.needs["claims/b"][:1] },
			"saved":    func(e *evidence) { clear(e.refs) },
			"tidy":     func(e *evidence) { e.refs["refs/raftboard/id/land/a@1"] = nil },
			"checkout": func(e *evidence) { e.journal["after"][0][1] = "another" },
		} {
			e := gather(t, workstation, "spoiled")
			if spoil(e); e.judge()[rule] == nil {
				t.Errorf("the rule %s accepts spoiled evidence", rule)
			}
		}
		out, err := workstation.Try(`(export RAFTBOARD_BOARD=spoiled; . /run/scripts/common.sh; cd $run/person; person_pushes '>>>>>>> theirs')`)
		if err != nil || gather(t, workstation, "spoiled").judge()["markers"] == nil {
			t.Errorf("the rule markers accepts a marker (%v): %s", err, out)
		}
	})
}

// sizeOfTeam gives 10 workers, or 20 agents, for ITEMS=200.
func sizeOfTeam(t *testing.T) (items, workers int) {
	items, err := strconv.Atoi(cmp.Or(os.Getenv("ITEMS"), "40"))
	if err != nil || items < 40 || items%20 != 0 {
		t.Fatal("set ITEMS to a multiple of 20, and to at least 40")
	}
	return items, min(max(items/20, 3), 10)
}

// The script checks the repository, and fails if a worker exits for a parked item.
func TestTwoDaysInARepositoryWithLFSHooksAndALockFile(t *testing.T) {
	items, workers := sizeOfTeam(t)
	if os.Getenv("TEST_HUSKY") == "" {
		t.Fatal("run it with tools/deploy.sh test, which installs husky and Git LFS")
	}
	workstation := prepare(t, machines.SecuredCluster(t), "n1", "n2", "n3")
	workstation.Run("cp -r " + machines.Quote(os.Getenv("TEST_HUSKY")) + " /run/husky")
	runScript(t, workstation, "days", fmt.Sprint("days.sh ", workers, items/2, " ", machines.Quote(os.Getenv("TEST_NODE"))), time.Duration(items)*9*time.Second)
	if failed := workstation.Run("raftboard watch -b days 'claims/*' --from 1 --no-follow --kinds fail -o json"); strings.Contains(failed, "claims/") {
		t.Errorf("every agent was right, but attempts failed:\n%s", failed)
	}
	t.Logf("%d agents, %d items; lines of the journal:\n%s", 2*workers, items, workstation.Run("cut -d ' ' -f 1 /run/days/journal | sort | uniq -c"))
}

func TestATeamOnThreeMachinesLandsEveryItemOnce(t *testing.T) {
	items, workers := sizeOfTeam(t)
	rounds := items / 20
	workstation := prepare(t, machines.SecuredCluster(t), "n1", "n2", "n3")
	began := time.Now()
	e := play(t, workstation, "team", fmt.Sprint("team.sh ", workers, rounds), time.Duration(rounds)*3*time.Minute)
	wantClean(t, e, items)

	endings, lines := map[string]int{}, map[string]int{}
	for _, kind := range e.endings {
		endings[kind]++
	}
	for _, kind := range []string{"wrote", "conflict", "passed", "rejected", "pushed", "killed-worker", "killed-leader"} {
		if lines[kind] = len(e.journal[kind]); lines[kind] == 0 {
			t.Errorf("the run proves too little, because its journal has no line %q", kind)
		}
	}
	t.Logf("%d agents, %d items, %v\nattempts by ending: %v\nlines of the journal: %v", 2*workers, items, time.Since(began).Round(time.Second), endings, lines)
}
