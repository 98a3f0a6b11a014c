package profile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"raftboard/internal/platform"
)

// ReadTokenFile returns the file's text without a byte order mark and surrounding white space.
func ReadTokenFile(path string) (string, error) {
	data, err := platform.ReadFile(path)
	// A container rarely runs as the user who created the file. Windows has no uid.
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() >= 0 {
		err = fmt.Errorf("%w; let uid %d read it (in Kubernetes, set fsGroup)", err, os.Geteuid())
	}
	if err == nil { // Windows PowerShell's > writes UTF-16
		data, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	}
	if err != nil {
		return "", fmt.Errorf("the token file cannot be read: %w", err)
	}
	return strings.TrimSpace(string(data)), nil
}
