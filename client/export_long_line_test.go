package client_test

import (
	"bufio"
	"errors"
	"strings"
	"testing"

	"raftboard/client"
)

func TestAnExportWithAnOverlongLineIsRefusedAsDamaged(t *testing.T) {
	_, err := client.ReadExport(strings.NewReader(strings.Repeat("x", 16<<20+1)), nil)
	if !errors.Is(err, client.ErrExportDamaged) || !errors.Is(err, bufio.ErrTooLong) {
		t.Errorf("got %v", err)
	}
}
