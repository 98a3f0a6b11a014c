package compressed

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"
	"testing/iotest"
)

func pack(t *testing.T, text string) string {
	t.Helper()
	var packed bytes.Buffer
	if err := Write(&packed, func(w io.Writer) error { _, err := io.WriteString(w, text); return err }); err != nil {
		t.Fatal(err)
	}
	return packed.String()
}

// unpack stops at the end of the content, as the parser of a snapshot does.
func unpack(r io.Reader, length int) (string, error) {
	text := make([]byte, length)
	err := Read(r, func(plain io.Reader) error { _, err := io.ReadFull(plain, text); return err })
	return string(text), err
}

func TestEveryFormOfAFileGivesItsContent(t *testing.T) {
	const text = "a backup"
	for name, file := range map[string]string{
		"plain":             text,
		"compressed":        pack(t, text),
		"two frames":        pack(t, text[:3]) + pack(t, text[3:]),
		"a skippable frame": "\x50\x2a\x4d\x18\x01\x00\x00\x00?" + pack(t, text),
		"padding":           pack(t, text) + strings.Repeat("\x00", 512),
	} {
		if got, err := unpack(iotest.OneByteReader(strings.NewReader(file)), len(text)); got != text || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestACutOrChangedFileIsRefusedAndAFailingDiskIsNoDamage(t *testing.T) {
	text := strings.Repeat("some words, and more words; ", 20)
	file := pack(t, text)
	for at := len(frameMagic); at < len(file); at++ {
		if _, err := unpack(strings.NewReader(file[:at]), len(text)); !errors.Is(err, errCutOff) {
			t.Errorf("cut at %d: %v", at, err)
		}
		failing := io.MultiReader(strings.NewReader(file[:at]), iotest.ErrReader(fs.ErrPermission))
		if _, err := unpack(failing, len(text)); !errors.Is(err, fs.ErrPermission) || strings.Contains(err.Error(), "damaged") {
			t.Errorf("a failure at %d: %v", at, err)
		}
		changed := []byte(file)
		changed[at] ^= 1
		if got, err := unpack(bytes.NewReader(changed), len(text)); err == nil && got != text {
			t.Errorf("a change at %d was not noticed", at)
		}
	}
}

func TestAWindowAboveTheLimitIsRefused(t *testing.T) {
	const window256MiB, oneRawByte = "\x00\x90", "\x09\x00\x00x"
	if _, err := unpack(strings.NewReader(frameMagic+window256MiB+oneRawByte), 1); !errors.Is(err, ErrWindow) {
		t.Errorf("got %v", err)
	}
}
