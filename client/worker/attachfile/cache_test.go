package attachfile

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

func TestTheCacheKeepsItsBoundsAndNoFailedDownload(t *testing.T) {
	var c Cache
	defer c.Clear()
	path := t.TempDir() + "/out"
	downloads := func(sha256 string, size uint64, failure error) (did bool) {
		out, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = out.Close() }()
		if err := c.Fill(t.Context(), out, sha256, size, func() error { did = true; return failure }); !errors.Is(err, failure) {
			t.Fatal(err)
		}
		return did
	}
	if downloads("large", 1000, errors.New("broken")); !downloads("large", 1000, nil) {
		t.Error("a failed download was cached")
	}
	if downloads("huge", maxBytes+1, nil); !downloads("huge", maxBytes+1, nil) {
		t.Error("a file above the bound was cached")
	}
	for i := range maxFiles + 1 {
		downloads(fmt.Sprint(i), 1, nil)
	}
	if downloads("large", 1000, nil) || !downloads("0", 1, nil) {
		t.Error("the oldest small file should have made room, and not the large one")
	}
}
