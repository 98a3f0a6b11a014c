//go:build !linux && !darwin

package platform

// Processes lists nothing. Windows needs no list, because no process can leave its Group there.
func Processes() []Process { return nil }

// FindProcess finds only what Processes lists.
func FindProcess(int) (_ Process, found bool) { return Process{}, false }

func environmentOf(int) []byte { return nil }
