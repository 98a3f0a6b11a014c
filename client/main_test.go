package client_test

import (
	"testing"

	"raftboard/internal/testgc"
)

func TestMain(m *testing.M) {
	testgc.Relax()
	m.Run()
}
