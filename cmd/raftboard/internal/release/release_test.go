package release

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"
)

func TestABuildIsNamedByItsTagOrByTheNextRelease(t *testing.T) {
	const commit = "d5f1e16889630000000000000000000000000000"
	for _, c := range []struct{ module, revision, modified, want string }{
		{"(devel)", "", "", Next + "-dev"},
		{"", "", "", Next + "-dev"},
		{"v0.0.0-20261226083814-d5f1e1688963", commit, "false", Next + "-dev+d5f1e16"},
		{"v0.2.1-0.20261226083814-d5f1e1688963+dirty", commit, "true", Next + "-dev+d5f1e16.dirty"},
		{"v0.3.0", commit, "false", "0.3.0"},
		{"v0.3.0+dirty", commit, "true", "0.3.0+dirty"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: c.module},
			Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: c.revision}, {Key: "vcs.modified", Value: c.modified}}}
		if got := OfBuild(info); got != c.want {
			t.Errorf("%+v is named %q", c, got)
		}
	}
}

func TestReleasesThatReportACommitAreNamedByNumber(t *testing.T) {
	for reported, want := range map[string]string{
		"v0.0.0-20261101000000-0e6eedc12345":       "0.1.0",
		"0.0.0+20261201000000.c093288":             "0.2.0",
		"v0.0.0-20261201000000-c09328812345+dirty": "v0.0.0-20261201000000-c09328812345+dirty",
		"0.3.0-dev+ba2b681":                        "0.3.0",
		"0.3.0-dev.20261227000000.ba2b681":         "0.3.0",
		"0.4.0-dev+8d589a3":                        "0.4.0",
		"0.3.0-dev+d5f1e16":                        "0.3.0-dev+d5f1e16",
		"":                                         "",
	} {
		if got := Name(reported); got != want {
			t.Errorf("%q is named %q, want %q", reported, got, want)
		}
	}
}

func TestThePythonPackageTheChartAndTheManualHaveTheSameNumber(t *testing.T) {
	for path, want := range map[string]string{
		"client/typescript/package.json":   `"version": "` + Next + `"`,
		"client/python/pyproject.toml":     "\nversion = \"" + Next + "\"\n",
		"deploy/helm/raftboard/Chart.yaml": "\nversion: " + Next + "\n",
		"docs/upgrade.md":                  "| " + Next + " ",
		"CHANGELOG.md":                     "\n## " + Next,
	} {
		if text, err := os.ReadFile("../../../../" + path); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q: %v", path, want, err)
		}
	}
}
