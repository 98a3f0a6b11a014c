package planted

import (
	"time"

	"raftboard/internal/testing/planted"
)

// A planted bug is a deliberate bug that a test switches on, to prove that the checkers find it. Each name here forwards
// to the same name in raftboard/internal/testing/planted, which describes it.

// On tells that this build can have planted bugs.
const On = planted.On

func Bug(name string) bool                                { return planted.Bug(name) }
func Point(name string)                                   { planted.Point(name) }
func Error(name string) error                             { return planted.Error(name) }
func Wall(real func() time.Time) func() time.Time         { return planted.Wall(real) }
func Mono(real func() time.Duration) func() time.Duration { return planted.Mono(real) }
func Jumbled[T any](list []T) []T                         { return planted.Jumbled(list) }
