package backlogfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestThePartsOfALongFileFitAValueAndAddUpToIt(t *testing.T) {
	for name, format := range map[string]string{"paragraphs": "line\n%d\n\n", "one word": "死锁死锁%d", "escapes": "\x1b\x1b\"%d"} {
		t.Run(name, func(t *testing.T) {
			var text []byte
			for i := range 20_000 {
				text = fmt.Appendf(text, format, i)
			}
			text, dir := append(text, '.'), t.TempDir()
			written := os.WriteFile(filepath.Join(dir, "long.md"), text, 0o600)
			file, err := ReadFolder(t.Context(), dir, Options{Key: OneKey("findings/a"), SharedKeys: true})
			if err := errors.Join(written, err); err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			joined := ""
			for i := range file.Len() {
				var part string
				item, err := file.Item(i)
				if err := errors.Join(err, json.Unmarshal(item.GetValue(), &part)); err != nil {
					t.Fatal(err)
				}
				if len(item.Value) > partBytes || file.Line(i) != lineAt(joined, len(joined)) || name == "paragraphs" && !strings.HasPrefix(part, "line") {
					t.Errorf("part %d has %d bytes, and begins in line %d with %.10q", i, len(item.Value), file.Line(i), part)
				}
				joined += part
			}
			if joined != string(text) {
				t.Errorf("the %d parts differ from the file", file.Len())
			}
		})
	}
}
