package release

import (
	"runtime/debug"
	"strings"
)

// Next is the number of the release that this tree becomes. tools/package.sh reads this line.
const Next = "0.7.0"

// unnumbered is a constant: the releases whose binaries report a commit, with their numbers.
var unnumbered = map[string]string{"0e6eedc": "0.1.0", "c093288": "0.2.0", "ba2b681": "0.3.0", "8d589a3": "0.4.0"}

// Name returns the number of the release that reports this version. Any other version stays as it is.
func Name(reported string) string {
	for commit, number := range unnumbered {
		if strings.Contains(reported, commit) && !strings.Contains(reported, "dirty") {
			return number
		}
	}
	return reported
}

// OfBuild returns the version of a binary that the linker gave none: its tag, or else the next release
// with "-dev" and the commit.
func OfBuild(info *debug.BuildInfo) string {
	var commit, dirty string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 7:
			commit = s.Value[:7]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = ".dirty"
		}
	}
	// Between tags, Go makes up a version that ends in the commit.
	tag, tagged := strings.CutPrefix(info.Main.Version, "v")
	switch {
	case tagged && (commit == "" || !strings.Contains(tag, commit)):
		return tag
	case commit == "":
		return Next + "-dev"
	}
	return Next + "-dev+" + commit + dirty
}
