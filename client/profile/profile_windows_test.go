package profile_test

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/windows"
)

// holdAsARenameDoes keeps a file open for a second with the right to delete it, which keeps ordinary readers out.
func holdAsARenameDoes(t *testing.T, path string) {
	t.Helper()
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	handle, err := windows.CreateFile(windows.StringToUTF16Ptr(path), windows.DELETE, share, nil, windows.OPEN_EXISTING, 0, 0)
	must(t, err)
	time.AfterFunc(time.Second, func() { _ = windows.CloseHandle(handle) })
}

func TestAProfileOpensWhileAnotherProcessReplacesOneOfItsFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, p, _ := saved(t)
		for _, name := range []string{"profile.json", "ca.crt", "token"} {
			holdAsARenameDoes(t, filepath.Join(p.Dir, name))
			_, err := store.Open("prod")
			must(t, err)
		}
	})
}
