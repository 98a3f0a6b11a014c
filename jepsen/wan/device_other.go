//go:build !linux

package wan

import (
	"errors"
	"os"
)

func openDevice(string) (*os.File, error) {
	return nil, errors.New("only Linux has network namespaces")
}
