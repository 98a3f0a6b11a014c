//go:build faults

package planted

import "raftboard/internal/testing/planted"

// Setting says which bugs and failpoints a test switches on.
type Setting = planted.Setting

// ErrHit is the error that a failpoint returns when its action is "hit".
var ErrHit = planted.ErrHit

// Parse forwards to planted.Parse. It is a variable only because no function here could name the result type.
// Do not assign to it.
var Parse = planted.Parse

func Set(s Setting) { planted.Set(s) }
func Reset()        { planted.Reset() }
