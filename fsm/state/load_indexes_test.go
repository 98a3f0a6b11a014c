package state

import "testing"

func TestWorkAsideIsCountedAndItsPanicReachesTheCaller(t *testing.T) {
	m := new(meter)
	wait := m.aside(asideFrom, func(own *meter) { own.spend(3) })
	m.spend(2)
	if wait(); m.spent != 5 {
		t.Errorf("%d units were counted, want 5", m.spent)
	}
	wait = m.aside(asideFrom, func(*meter) { panic("broken") })
	defer func() {
		if p := recover(); p != "broken" {
			t.Errorf("the caller recovered %v", p)
		}
	}()
	wait()
}

func TestAJobDoesItsWorkAsideInSteps(t *testing.T) {
	suspended := 0
	m := &meter{until: 1, yield: func(struct{}) bool { suspended++; return true }}
	m.aside(asideFrom, func(m *meter) { m.spend(1) })()
	if suspended != 1 {
		t.Errorf("the job was suspended %d times, want once", suspended)
	}
}
