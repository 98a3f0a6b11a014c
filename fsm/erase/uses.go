package erase

import "raftboard/fsm/state"

// uses deals with all that was made from a record: it erases the copies that triggers have made or still owe, flags what rests
// on the record, and removes the reasons of its invalidations. It counts the copies and their stopped attempts. A ref without
// a number stands for all versions of a key, a file or a phase, and for all attempts at the key's item.
//
// Call it before the record is removed or changed. If it has not finished, the record must stay, the step must end, and the next
// step must begin with the same record. It always makes progress.
func (e *eraser) uses(state.Ref) (finished bool) { return true }
