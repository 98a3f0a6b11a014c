//go:build faults

package planted

import "raftboard/internal/testing/planted"

// Setting is what a test plants.
type Setting = planted.Setting

// ErrHit is the answer of a point that was armed to say yes.
var ErrHit = planted.ErrHit

// Parse is a constant: no function here can name its result type.
var Parse = planted.Parse

func Set(s Setting) { planted.Set(s) }
func Reset()        { planted.Reset() }
