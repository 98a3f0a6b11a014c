//go:build deploy

package landing_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

// evidence is what a run has left. Attempts are named as in job.sh.
type evidence struct {
	endings map[string]string     // by attempt: the kind of the event that ended it
	done    []string              // the attempts that completed, in the feed's order
	needs   map[string][]string   // by key, for every item
	results map[string]string     // by key: the attempt that has printed it
	named   map[string]landing    // by attempt: what "raftboard why" says
	commits []commit              // of the branch, parents first
	files   []string              // of its last commit
	tips    []string              // every commit that the branch has ever been at
	marked  []string              // its commits that add or remove a conflict marker
	refs    map[string][]string   // the remote's refs, with their files
	journal map[string][][]string // the words of the scripts' lines, by the first
}

type landing struct {
	Generation  int
	Commit, Ref string
}

type commit struct {
	id, tree string
	attempt  string // by its trailers; empty if it has none
	files    []string
}

func attemptOf(key string, generation any) string {
	return fmt.Sprint(strings.TrimPrefix(key, "claims/"), "@", generation)
}

func keyOf(attempt string) string {
	name, _, _ := strings.Cut(attempt, "@")
	return "claims/" + name
}

// gather reads the evidence with the command line and Git, as a user could.
func gather(t *testing.T, workstation *machines.Machine, board string) *evidence {
	t.Helper()
	output := func(script string) string {
		out, err := workstation.Try(fmt.Sprintf("(export RAFTBOARD_BOARD=%s; . /run/scripts/common.sh; cd $run/remote; exec 2>>../gather.log; %s)", board, script))
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return out
	}
	e := &evidence{
		endings: map[string]string{}, needs: map[string][]string{}, named: map[string]landing{},
		refs: map[string][]string{}, journal: map[string][][]string{}, results: map[string]string{},
		files:  strings.Fields(output("git ls-tree -r --name-only agents")),
		tips:   strings.Fields(output("git reflog --format=%H agents")),
		marked: strings.Fields(output("git log -m -s --format=%H -G'^(<{7}|={7}|>{7})' agents")),
	}

	type item struct {
		Key, Kind  string
		Generation int
		Needs      []string
		Landings   []landing
	}
	feed := output("raftboard watch 'claims/*' --from 1 --no-follow -o json --kinds complete,fail,release,force_release,lease_expired,cancel")
	for _, event := range decode[item](t, feed) {
		attempt := attemptOf(event.Key, event.Generation)
		if e.endings[attempt] == "" { // the cancel of a free item names an attempt that had ended before
			e.endings[attempt] = event.Kind
		}
		if event.Kind == "complete" {
			e.done = append(e.done, attempt)
		}
	}
	for _, it := range decode[item](t, output("raftboard claims 'claims/*' --all -o jsonl")) {
		e.needs[it.Key] = it.Needs
		for _, l := range decode[item](t, output("raftboard why -o json "+it.Key))[0].Landings {
			e.named[attemptOf(it.Key, l.Generation)] = l
		}
	}

	for _, it := range decode[struct{ Key, Result string }](t, output("raftboard results 'claims/*' --partial -o jsonl")) {
		e.results[it.Key] = it.Result
	}

	log := output("git log --reverse --topo-order --name-only --no-renames agents " +
		"--format='%x00%H|%T|%(trailers:key=Raftboard-Item,valueonly,separator=)|%(trailers:key=Raftboard-Generation,valueonly,separator=)|'")
	for _, text := range strings.Split(log, "\x00")[1:] {
		fields := strings.Split(text, "|")
		c := commit{id: fields[0], tree: fields[1], files: strings.Fields(fields[4])}
		if fields[2] != "" {
			c.attempt = attemptOf(fields[2], fields[3])
		}
		e.commits = append(e.commits, c)
	}
	for line := range strings.Lines(output(`for ref in $(git for-each-ref --format='%(refname)'); do echo $ref $(git ls-tree -r --name-only $ref); done`)) {
		words := strings.Fields(line)
		e.refs[words[0]] = words[1:]
	}
	for line := range strings.Lines(output("cat ../journal")) {
		words := strings.Fields(line)
		e.journal[words[0]] = append(e.journal[words[0]], words[1:])
	}
	return e
}

func decode[T any](t *testing.T, lines string) (all []T) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var one T
		if err := json.Unmarshal([]byte(line), &one); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		all = append(all, one)
	}
	return all
}
