//go:build !linux

package platform

import "os"

func startWriteback(*os.File, int64, int64) {}
