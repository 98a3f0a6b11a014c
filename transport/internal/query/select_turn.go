package query

import "context"

// A selection is a search that filters and sorts JSON values. It counts as large once it has seen manyValues values, or one value
// of more than largeValueBytes. Until then it takes only a few MiB.
const manyValues, largeValueBytes = 16 << 10, 64 << 10

type largeTurnsKey struct{}

// WithLargeTurns makes a selection wait for a place in the given semaphore once it proves large. So a node's memory does not
// depend on how many large selections arrive at once.
func WithLargeTurns(ctx context.Context, turns chan struct{}) context.Context {
	return context.WithValue(ctx, largeTurnsKey{}, turns)
}

// A largeTurn is the place in such a semaphore that one selection, or one update of an index, may hold.
type largeTurn struct{ heldIn chan struct{} }

// take waits for the turn unless it is held already. It returns false if ctx ends first.
func (t *largeTurn) take(ctx context.Context) bool {
	turns, limited := ctx.Value(largeTurnsKey{}).(chan struct{})
	return !limited || t.takeIn(ctx, turns)
}

func (t *largeTurn) takeIn(ctx context.Context, turns chan struct{}) bool {
	if t.heldIn != nil {
		return true
	}
	select {
	case turns <- struct{}{}:
		t.heldIn = turns
		return true
	case <-ctx.Done():
		return false
	}
}

func (t *largeTurn) release() {
	if t.heldIn != nil {
		<-t.heldIn
		t.heldIn = nil
	}
}
