package httpapi

import (
	"errors"
	"slices"

	"raftboard/client"
	"raftboard/client/jsonform"
)

// steeredCounts is the shape of the counts that a refusal has if it follows a partial cancel, retry or edit.
const steeredCounts = "changed?:int dependents?:int held?:int forbidden?:int skipped?:int stale?:int done?:int outdated?:int outdated_keys?:[string] withdrawn?:int " +
	"children?:int children_left?:int children_left_keys?:[string] children_unknown?:bool"

// A partialError is a refusal with further members, which say what was changed all the same.
type partialError struct {
	error
	changes jsonform.Object
}

func (e partialError) Unwrap() error { return e.error }

// furtherMembers returns those of a partialError, and nil for any other error.
func furtherMembers(err error) jsonform.Object {
	partial, _ := errors.AsType[partialError](err)
	return partial.changes
}

// withSteeredCounts makes a refusal of the client's ErrPartial, so that `curl -f` fails.
func withSteeredCounts(partial error, total client.Steered, replayed bool) error {
	refused, _ := errors.AsType[*client.Error](partial)
	refused.Result.Replayed = replayed
	const dryRun = false
	counts := slices.DeleteFunc(jsonform.Steered(total, dryRun), func(f jsonform.Field) bool { return f.Name == "outcome" })
	return partialError{refuse(refused.Result), counts}
}
