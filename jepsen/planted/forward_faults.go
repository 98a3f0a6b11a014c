//go:build faults

package planted

import "raftboard/internal/testing/planted"

// Setting says which bugs and failpoints a test switches on.
type Setting = planted.Setting

// ErrHit is the error that a failpoint returns when its action is "hit".
var ErrHit = planted.ErrHit

// Parse is a constant: it forwards to planted.Parse, and is declared as a variable because no function here could name the result type.
var Parse = planted.Parse

func Set(s Setting) { planted.Set(s) }
func Reset()        { planted.Reset() }
