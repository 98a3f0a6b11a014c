package leaseinfo

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"reflect"

	boardpb "raftboard/fsm/pb"
)

// A child is an item that a job has posted, and for which the job can wait. The job runs again after each wait, so it
// records each post as a step (a saved part of the job), and skips that post in later runs.

// OwnCheckpoint takes the place of the step's name if the job has its own way to skip the post in later runs.
const OwnCheckpoint = "*"

// PostStepPrefix begins the names of the steps with which clients record a job's posts.
const PostStepPrefix = "__post__/"

// KeptStepPrefix begins the name of a step that only notes that a machine has kept the value of another step. The commit that
// stores that value forgets the note.
const KeptStepPrefix = "__kept__/"

// MaxRepeatedChildren is the limit of one RepeatChildren.
const MaxRepeatedChildren = 256

// MaxUnreadWaits is how many waits of a job may have ended without a later run reading their answers. There may be
// several, because waits that overlap are read in any order. The limit stops a job that names its waits differently in
// each run, which would add one every time.
const MaxUnreadWaits = 32

// Adopted is the value of Lease.ChildOf for an item that a job has taken over. It equals no ParentSum, so no job may redo the item.
const Adopted = 2

// ParentSum is the value of Lease.ChildOf for an item that the job of this key has posted. It is odd, so it is never 0 or Adopted.
// The key itself would take more memory, and a reader of the child may have no right to see it.
func ParentSum(key string) uint64 {
	sum := sha256.Sum256([]byte(key))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// IsAssignedChild tells whether an item, which may be nil, is a child that is assigned to one name and is not a question.
// A worker or a person may finish it.
func IsAssignedChild(l *boardpb.Lease) bool {
	return l.GetChildOf() != 0 && l.Assignee != "" && !l.Question
}

// The cases, in Result.Field, in which the board refuses a child because of what its job does.
const (
	FieldNotOwnChild  = "not_child"     // conflict: the key of a child belongs to other work
	FieldChangedChild = "changed_child" // conflict: the job has posted that child with another value
	FieldUsedChild    = "used_child"    // conflict: this run has waited for that child already
	FieldMixedPattern = "mixed_pattern" // wrong_state: a child would come after a pattern of children
	FieldDifferingRun = "differing_run" // wrong_state: the child is new, and the earlier runs have posted others at this point
	FieldRepeatedName = "repeated_name" // bad_request, from a client: this run has given two posts the same name
)

// FieldCatchingUp refuses a new child for now, with wrong_state. The run has yet to repeat an earlier post, which a parallel branch
// may be about to do. Send the post again in a moment.
const FieldCatchingUp = "catching_up"

// FieldUnclearStep refuses a post without a key that may or may not repeat one of an earlier attempt, because a step that is
// now skipped may have made that one.
const FieldUnclearStep = "unclear_step"

// RefusesPostForGood tells whether an answer is one of those refusals. Every further attempt would get it too, so the
// job's item should be parked.
func RefusesPostForGood(r *boardpb.Result) bool {
	switch r.GetField() {
	case FieldNotOwnChild, FieldChangedChild, FieldUsedChild, FieldMixedPattern, FieldDifferingRun, FieldRepeatedName, FieldUnclearStep:
		return true
	}
	return false
}

// EqualJSON ignores white space and the order of members.
func EqualJSON(a, b []byte) bool {
	var values [2]any
	for i, text := range [][]byte{a, b} {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		if decoder.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
