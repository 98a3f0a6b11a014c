package steps

import (
	"cmp"
	"sync"
)

// Memory is the Ledger of an attempt whose steps run in one process. Its zero value is ready for use.
type Memory struct {
	Gate Gate

	mu      sync.Mutex
	names   map[string]*Name
	running int
	fault   error
	idle    chan struct{} // made by Stop, and closed once no call runs
}

// Begin notes a call, unless the job has failed.
func (m *Memory) Begin(name string) (Call, Use, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault != nil || m.idle != nil {
		return nil, First, cmp.Or(m.fault, ErrJobFailed)
	}
	if m.names == nil {
		m.names = map[string]*Name{}
	}
	if m.names[name] == nil {
		m.names[name] = &Name{}
	}
	m.running++
	return memoryCall{m, m.names[name]}, m.names[name].Begin(), nil
}

// SetFault notes an error that ends the attempt, whatever the job returns. The first one counts.
func (m *Memory) SetFault(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fault = cmp.Or(m.fault, err)
}

// Fault returns the error that SetFault has noted, or nil.
func (m *Memory) Fault() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.fault
}

// Failure is the reason for which no further call may begin, or nil.
func (m *Memory) Failure() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.idle != nil {
		return cmp.Or(m.fault, ErrJobFailed)
	}
	return m.fault
}

// Stop lets no further call begin. Its channel is closed once the running ones are over.
func (m *Memory) Stop() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.idle == nil {
		m.idle = make(chan struct{})
		m.signalIfIdle()
	}
	return m.idle
}

func (m *Memory) signalIfIdle() {
	if m.idle != nil && m.running == 0 {
		close(m.idle)
	}
}

type memoryCall struct {
	ledger *Memory
	name   *Name
}

func (c memoryCall) Shared() bool {
	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()
	return c.name.Shared()
}

func (c memoryCall) End(returned bool) {
	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()
	c.name.End(returned)
}

func (c memoryCall) Close() {
	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()
	c.ledger.running--
	c.ledger.signalIfIdle()
}
