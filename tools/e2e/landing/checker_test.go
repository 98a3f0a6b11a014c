//go:build deploy

package landing_test

import (
	"fmt"
	"slices"
	"strings"
)

// verdict lists the violations by the name of their rule.
type verdict map[string][]string

func (v verdict) require(holds bool, rule, format string, args ...any) {
	if !holds {
		v[rule] = append(v[rule], fmt.Sprintf(format, args...))
	}
}

// judge checks a run in which every item was to be done in the end, and each dead worker's clone has been swept.
func (e *evidence) judge() verdict {
	v := verdict{}
	e.judgeCompletions(v)
	e.judgeBranch(v)
	e.judgeAttempts(v)
	e.judgeLeftovers(v)
	return v
}

func (e *evidence) recorded(kind string, words ...string) bool {
	return slices.ContainsFunc(e.journal[kind], func(line []string) bool { return slices.Equal(line, words) })
}

// resultOf is the file of the attempt whose output is an item's result. A later attempt may have landed it.
func (e *evidence) resultOf(key string) string { return "attempts/" + e.results[key] }

func (e *evidence) judgeCompletions(v verdict) {
	var landed []string
	times := map[string]int{}
	for _, c := range e.commits {
		if c.attempt == "" {
			continue
		}
		landed = append(landed, c.attempt)
		times[keyOf(c.attempt)]++
		v.require(e.endings[c.attempt] == "complete", "fenced", "%s landed as %s, but ended with %q", c.attempt, c.id, e.endings[c.attempt])
		v.require(e.recorded("passed", c.tree), "checked", "the check never passed on the tree of %s (%s)", c.id, c.attempt)
		v.require(e.named[c.attempt].Commit == c.id, "named", "%s landed as %s, but the board says %+v", c.attempt, c.id, e.named[c.attempt])
	}
	v.require(slices.Equal(landed, e.done), "once", "the feed completes %v, but the branch has %v", e.done, landed)
	for key := range e.needs {
		v.require(times[key] == 1, "once", "%s landed %d times", key, times[key])
		v.require(slices.Contains(e.files, e.resultOf(key)), "once", "the branch lacks %s", e.resultOf(key))
	}
}

func (e *evidence) judgeBranch(v verdict) {
	has := map[string]bool{}
	for _, c := range e.commits {
		has[c.id] = true
		for _, file := range c.files {
			v.require(slices.Contains(e.files, file), "kept", "%s of %s is gone, though nobody removes files", file, c.id)
			v.require(!slices.Contains([]string{"built", "ignored", "untracked"}, file), "stray", "%s commits the file %s", c.id, file)
			if attempt, found := strings.CutPrefix(file, "attempts/"); found {
				// A later attempt goes on with finished work that had a conflict, failed the check or lost its worker.
				mayLand := e.endings[attempt] != "cancel" && e.recorded("finished", attempt)
				v.require(mayLand && keyOf(attempt) == keyOf(c.attempt), "fenced",
					"%s (%s) has the work of %s, which ended with %q", c.id, c.attempt, attempt, e.endings[attempt])
			}
		}
	}
	for _, id := range slices.Concat(e.tips, slices.Concat(e.journal["pushed"]...)) {
		v.require(has[id], "kept", "%s was pushed to the branch, and is no longer in it", id)
	}
	v.require(len(e.marked) == 0, "markers", "conflict markers landed in %v", e.marked)
}

func (e *evidence) judgeAttempts(v verdict) {
	for _, line := range e.journal["wrote"] {
		attempt, saw := line[0], line[1:]
		for _, need := range e.needs[keyOf(attempt)] {
			v.require(slices.Contains(saw, e.resultOf(need)), "needs", "%s ran without %s", attempt, e.resultOf(need))
		}
		file := "attempts/" + attempt
		saved := slices.Contains(e.files, file)
		for other, landing := range e.named { // why names work that was handed on only once, at its last attempt
			ran := slices.ContainsFunc(e.journal["wrote"], func(line []string) bool { return line[0] == other })
			saved = saved || (other == attempt || keyOf(other) == keyOf(attempt) && !ran) && slices.Contains(e.refs[landing.Ref], file)
		}
		v.require(saved, "saved", "the work of %s, which ended with %q, is neither in the branch nor in a ref that why names", attempt, e.endings[attempt])
	}
}

func (e *evidence) judgeLeftovers(v verdict) {
	for ref := range e.refs {
		v.require(!strings.Contains(ref, "/land/") && !strings.Contains(ref, "/check/"), "tidy", "the remote still has %s", ref)
	}
	v.require(len(e.journal["tree"]) == 0, "tidy", "work trees are left: %v", e.journal["tree"])
	for _, line := range e.journal["before"] {
		v.require(e.recorded("after", line...), "checkout", "the user's checkout on %s has changed", line[0])
	}
}
