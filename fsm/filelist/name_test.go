package filelist

import (
	"fmt"
	"strings"
	"testing"
)

func TestNamesStayInTheirDirectoryAndApartFromEachOther(t *testing.T) {
	segment := strings.Repeat("x", maxSegmentBytes)
	var most []string
	for i := range MaxFiles {
		most = append(most, fmt.Sprint(i))
	}
	for _, names := range [][]string{nil, most, {"a", "ab/c", "ab/needs", "needs.txt", "..a", "Bericht ü 1.pdf", segment + "/x/" + segment[1:]}} {
		if err := CheckNames(names); err != nil {
			t.Error(err)
		}
	}
	for want, lists := range map[string][][]string{
		"no name":          {{""}},
		"not UTF-8":        {{"a\xff"}},
		"control":          {{"a\n"}, {"a\x00"}, {"a\u009b"}, {`..\a`}},
		"reserved":         {{"needs"}, {"needs/a"}},
		"plain relative":   {{"/a"}, {"a/"}, {"a//b"}, {"."}, {"../a"}, {"a/../b"}},
		"more than 255":    {{segment + "x"}},
		"has 513 bytes":    {{segment + "/x/" + segment}},
		"1001 files":       {append(most, "more")},
		"two files":        {{"a", "b", "a"}},
		"is a file, so it": {{"a/b/c", "a/b"}},
	} {
		for _, names := range lists {
			if err := CheckNames(names); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, want %q", names[0], err, want)
			}
		}
	}
}

func TestOnlyLowerCaseHexOfTheRightLengthIsHex(t *testing.T) {
	for text, want := range map[string]bool{"09af": true, "09a": false, "09AF": false, "a/.a": false} {
		if IsHex(text, 4) != want {
			t.Errorf("%q: want %t", text, want)
		}
	}
}
