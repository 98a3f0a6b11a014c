//go:build medium || long

package attachments_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// imageOf is copyOf with the fingerprint of the original, as an image of a whole volume has.
func imageOf(f *fixture) *fixture {
	twin := copyOf(f)
	version := filepath.Join(twin.Member(0).Dir, "VERSION")
	noError(os.Remove(version))
	noError(os.Link(filepath.Join(f.Member(0).Dir, "VERSION"), version))
	return twin
}

func TestAnImageOfAVolumeDeletesNoFileOfAnOriginalThatWentOn(t *testing.T) {
	t.Parallel()
	for name, afterTheImage := range map[string]func(*fixture){
		"the original is idle":  func(*fixture) {},
		"the original restarts": func(f *fixture) { f.restart(0) },
		"the original goes on, and is then down": func(f *fixture) {
			f.put("facts/b", []byte("a"))
			time.Sleep(6 * time.Minute)
			noError(f.Stop(0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := start(t, t.TempDir())
				f.setGrace(time.Second)
				f.put("facts/a", []byte("a"))
				time.Sleep(time.Minute)
				twin := imageOf(f)
				afterTheImage(f)
				noError(twin.Found())
				twin.deleteBoard("default")
				time.Sleep(2 * time.Minute)
				if f.Running(0) == nil {
					noError(f.Found())
				}
				f.want(0, "facts/a", []byte("a"))
				f.eventually("both warn", func() bool { return f.warns(forked) && twin.warns(forked) })
			})
		})
	}
}
