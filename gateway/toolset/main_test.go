package toolset_test

import (
	"testing"

	"raftboard/internal/testing/testgc"
)

func TestMain(m *testing.M) {
	testgc.Relax()
	m.Run()
}
