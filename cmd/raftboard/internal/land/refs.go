package land

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"raftboard/client/worker/workpath"
	"raftboard/fsm/state"
	"raftboard/internal/lazyregexp"
)

// These are the kinds of refs that landing keeps on the remote, below a prefix for each branch. Making one takes the right to push, so a
// ref can be trusted more than what the board says. The comment on each kind begins with the rest of its name.
const (
	startRefs   = "start/" // RANDOM: landing was started or resumed in this repository
	landingRefs = "land/"  // KEY@GENERATION/COMMIT: a commit that may become the tip
	checkRefs   = "check/" // KEY@GENERATION/COMMIT: an unchecked commit, on which others may be checked; it is never the tip
	workRefs    = "work/"  // KEY@GENERATION: work that has not landed
)

// refPrefix differs for each board and branch, so that a fork never removes the refs of its original.
func refPrefix(incarnation, branch string) string {
	return "refs/raftboard/" + shortHash(incarnation, branch) + "/"
}

func shortHash(parts ...string) string {
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

// attemptID names an attempt for good, because a generation never returns.
type attemptID struct {
	Key        string `json:"key"`
	Generation uint64 `json:"generation"`
}

// inRef encodes the attempt for the name of a ref. A dot becomes a comma, since Git forbids dots in many places. A plus
// goes before each capital, for file systems that ignore case, and after each folder name that Windows forbids, such as
// aux.
func (id attemptID) inRef() string {
	var name strings.Builder
	for _, c := range strings.ReplaceAll(id.Key, ".", ",") {
		if unicode.IsUpper(c) {
			name.WriteByte('+')
		}
		name.WriteRune(c)
	}
	segments := strings.Split(fmt.Sprintf("%s@%d", &name, id.Generation), "/")
	for i, segment := range segments {
		if workpath.Forbidden(segment) {
			segments[i] += "+"
		}
	}
	return strings.Join(segments, "/")
}

// refOf names the attempt's landing or check ref for a commit, without the branch's prefix.
func (id attemptID) refOf(kind, commit string) string { return kind + id.inRef() + "/" + short(commit) }

// constant: the form of an attempt's ref. Anybody can write to the board, so a text from there is passed to git only if it has this form
// or is the hash of a commit.
var attemptRefForm = lazyregexp.New(`^refs/raftboard/[0-9a-f]{12}/(land/|check/|work/)([\w/,+-]+)@(\d+)(/[0-9a-f]{12})?$`)

// parseAttemptRef returns the kind "" unless the ref is that of an attempt.
func parseAttemptRef(ref string) (kind string, id attemptID) {
	parts := attemptRefForm.FindStringSubmatch(ref)
	if parts == nil {
		return "", id
	}
	id.Key = strings.NewReplacer(",", ".", "+", "").Replace(parts[2])
	id.Generation, _ = strconv.ParseUint(parts[3], 10, 64)
	if state.CheckKey(id.Key) != "" {
		return "", attemptID{}
	}
	return parts[1], id
}

func short(commit string) string { return commit[:min(12, len(commit))] }
