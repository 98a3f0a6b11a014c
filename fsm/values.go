package fsm

import (
	"fmt"

	"raftboard/fsm/state"
)

// valuesErr is the failure of the store of large values, or nil.
func (f *FSM) valuesErr() error {
	if f.opts.Values == nil {
		return nil
	}
	return f.opts.Values.Err()
}

// stopIfValuesFailed must be deferred while an entry is applied. The store of large values panics when it fails. This
// function recovers from that panic, and stops the replica instead. If the store has not failed, a panic goes on.
func (f *FSM) stopIfValuesFailed(index uint64, applied **Applied) {
	if err := f.valuesErr(); err != nil && recover() != nil {
		*applied = f.fatal(fmt.Errorf("entry %d: %w", index, err))
	}
}

// ForgetReplaced frees the old records that no View shows any more, and with them the space of their large values. Each log
// entry does a little of that, so only an idle node needs to call it. It is safe to call from any goroutine.
func (f *FSM) ForgetReplaced() {
	for more := true; more && f.applying.TryLock(); {
		more = !f.broken.Load() && machineOf(f).state.ForgetReplaced(f.pins.lowest())
		f.applying.Unlock()
	}
}

// WholeView returns a View that shows every value which was put into the store before the call, and which the state still has.
// It returns nil while a snapshot is loaded or a long operation runs, because those have values that no View shows yet.
func (f *FSM) WholeView() *state.View {
	f.applying.Lock()
	defer f.applying.Unlock()
	if f.loading.Load() > 0 || f.broken.Load() || machineOf(f).state.HasJob() {
		return nil
	}
	return f.View()
}
