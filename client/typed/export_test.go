package typed

import "time"

// ExplainWaitsAtOnce spares a test the time for which a wait is silent.
func (b *Board) ExplainWaitsAtOnce() { b.quietWait = time.Millisecond }
