package client_test

import (
	"cmp"
	"os"
	"testing"

	"raftboard/internal/testing/testgc"
)

func TestMain(m *testing.M) {
	testgc.Relax()
	// Workers keep refused results below TMPDIR, where they would count against the bounds of the developer's own workers.
	temp, err := os.MkdirTemp("", "client")
	if err = cmp.Or(err, os.Setenv("TMPDIR", temp)); err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(temp) }()
	defer stopSharedNode()
	m.Run()
}
