package filearchive

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
)

func sumOf(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

// archiveOf writes the files in two pieces each. The file "lost" breaks off after its first piece.
func archiveOf(t *testing.T, contents ...string) []byte {
	t.Helper()
	files, bySum := Sizes{}, map[string]string{}
	for _, c := range contents {
		files[sumOf(c)], bySum[sumOf(c)] = uint64(len(c)), c
	}
	var archive bytes.Buffer
	err := Write(&archive, files, func(w io.Writer, sum string, size uint64) error {
		_, _ = io.WriteString(w, bySum[sum][:size/2])
		if bySum[sum] == "lost" {
			return ErrLost
		}
		_, err := io.WriteString(w, bySum[sum][size/2:])
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

func TestALostFileSpoilsNoOther(t *testing.T) {
	large := strings.Repeat("x", 3*bufferBytes)
	got := map[string]string{}
	found, err := Read(bytes.NewReader(archiveOf(t, "", "lost", "a", large)), func(sum string, _ uint64, content io.Reader) error {
		data, err := io.ReadAll(content)
		got[sum] = string(data)
		return err
	})
	whole := Sizes{sumOf(""): 0, sumOf("a"): 1, sumOf(large): uint64(len(large))}
	if err != nil || !maps.Equal(found.Whole, whole) || !maps.Equal(found.Lost, Sizes{sumOf("lost"): 4}) {
		t.Fatalf("the archive has %v: %v", found, err)
	}
	if got[sumOf(large)] != large || got[sumOf("a")] != "a" {
		t.Error("a content has changed")
	}
}

func TestEveryCutAndChangeIsNoticed(t *testing.T) {
	archive := archiveOf(t, "alpha", "beta")
	for at := 1; at < len(archive); at++ {
		if _, err := Read(bytes.NewReader(archive[:at]), nil); err == nil {
			t.Errorf("a cut after %d bytes passes", at)
		}
	}
	for at := len(magic); at < len(archive); at++ {
		changed := bytes.Clone(archive)
		changed[at] ^= 1
		if _, err := Read(bytes.NewReader(changed), nil); err == nil {
			t.Errorf("a change of byte %d passes", at)
		}
	}
}
