package queuetext

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftboard/fsm/landnote"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// Under work --git, a job's completion only offers its result. The result counts once the job's
// changes have landed, that is, once they are on the target branch. This file words the stages of a
// landing.

// AfterOffer follows the word "offered" in the answer to a completion that has not counted yet.
const AfterOffer = "it counts once your changes have landed; end your turn now"

// Offered tells whether a completion, or one in a txn, has only offered its result.
func Offered(r *boardpb.Result) bool {
	return r.GetOutcome() == boardpb.Outcome_OUTCOME_OK && (r.Field == boardpb.FieldOffered || slices.ContainsFunc(r.Results, Offered))
}

// FewFiles is how many changed files a row of a list names.
const FewFiles = 3

// Landing says on one line what became of an attempt's changes, and names at most so many files. It is "" for nil.
func Landing(l *wirepb.Landing, files int) string {
	text := l.GetStage()
	switch text {
	case "":
		return ""
	case landnote.Working:
		text = "works on changes for " + l.Branch
	case landnote.Waiting:
		text = "waits to land on " + l.Branch
	case landnote.Checking:
		text = "is being checked to land on " + l.Branch
	case landnote.HeldUp:
		text = "cannot land on " + l.Branch + " yet" + labelled(": ", l.Problem)
	case landnote.Landed:
		text = fmt.Sprintf("landed on %s as %.12s", l.Branch, l.Commit)
	case landnote.Dropped:
		text = "had landed, but its commit was dropped from " + l.Branch
	case landnote.Unchanged:
		text = "changed no file"
	case landnote.Saved:
		text = "did not land, but its work is saved"
	case landnote.Abandoned:
		text = "did not land; the next worker in its clone saves any work"
	}
	return Join(text, labelled("the work is only in the clone on ", l.OnlyOn), labelled("files: ", Files(l, files)),
		labelled("left out, because Git ignores them: ", Ignored(l, files)))
}

// Ignored lists the new files that Git ignores, in the same form as Files.
func Ignored(l *wirepb.Landing, most int) string {
	return Files(&wirepb.Landing{Files: l.GetIgnored(), FilesChanged: uint32(len(l.GetIgnored()))}, most)
}

// Files is "a.go, b.go and 3 more". It quotes a name that could pass for several, or that has hidden characters.
func Files(l *wirepb.Landing, most int) string {
	var names []string
	for _, name := range l.GetFiles()[:min(len(l.GetFiles()), most)] {
		if quoted := strconv.Quote(name); quoted != `"`+name+`"` || strings.ContainsAny(name, " ,;") {
			name = quoted
		}
		names = append(names, name)
	}
	text := strings.Join(names, ", ")
	switch more := int64(l.GetFilesChanged()) - int64(len(names)); {
	case more <= 0:
		return text
	case text == "":
		return fmt.Sprint(more, " unnamed")
	default:
		return fmt.Sprintf("%s and %d more", text, more)
	}
}

// ShowSaved is the command that shows an attempt's saved work in a clone, or "" if it has none.
func ShowSaved(l *wirepb.Landing, shell hint.Syntax) string {
	switch {
	case l.GetRef() == "":
		return ""
	case l.OnlyOn != "":
		return "git show " + shell.Quote(l.Ref)
	}
	return shell.AndThen("git fetch origin "+shell.Quote(l.Ref), "git show FETCH_HEAD")
}

// Superseded tells whether an attempt has landed with a result that its item no longer has.
func Superseded(l *wirepb.Landing, why *wirepb.WhyAnswer) bool {
	return l.Stage == landnote.Landed && !slices.ContainsFunc(why.GetRows(), func(row *wirepb.WhyRow) bool {
		return row.What == "done" && row.About == fmt.Sprint("generation ", l.Generation)
	})
}

// AttemptOf names the attempt that a landing belongs to. l is one of the landings in the answer of raftboard why.
func AttemptOf(l *wirepb.Landing, why *wirepb.WhyAnswer) string {
	if Superseded(l, why) {
		return fmt.Sprintf("generation %d, whose result was sent back,", l.Generation)
	}
	return fmt.Sprint("generation ", l.Generation)
}
