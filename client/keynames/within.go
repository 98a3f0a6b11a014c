package keynames

import (
	"path"
	"slices"
	"strings"
)

// Within returns patterns for those keys of a pattern that some of the limits match too. Without limits, that is the pattern itself.
// If no pattern can name what the two have in common, as for "a*" and "*b", the pattern stays whole, so no key is ever left out.
func Within(pattern string, limits []string) (parts []string) {
	if len(limits) == 0 {
		return []string{pattern}
	}
	for _, limit := range limits {
		if part := common(pattern, limit); part != "" && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return parts
}

// common is Within for one limit. It is "" if no key matches both.
func common(pattern, limit string) string {
	ours, theirs := strings.Split(pattern, "/"), strings.Split(limit, "/")
	var both []string
	isExact, isOpenEnded := true, false
	for i := 0; i < min(len(ours), len(theirs)) && !isOpenEnded; i++ {
		switch a, b := ours[i], theirs[i]; {
		case a == "**":
			both, isOpenEnded = append(both, theirs[i:]...), true
		case b == "**":
			both, isOpenEnded = append(both, ours[i:]...), true
		case segmentCovers(a, b):
			both = append(both, b)
		case segmentCovers(b, a):
			both = append(both, a)
		case globsMeet(a, b):
			isExact = false
		default:
			return ""
		}
	}
	switch {
	case !isOpenEnded && len(ours) != len(theirs):
		return ""
	case !isExact:
		return pattern
	}
	return strings.Join(both, "/")
}

// segmentCovers takes a star of narrow for text, which only a star of wide can match.
func segmentCovers(wide, narrow string) bool {
	matches, _ := path.Match(wide, narrow) // the board refuses a malformed pattern
	return matches
}

// globsMeet tells whether both segments have a star, and some text matches both. Only their two ends can disagree.
func globsMeet(a, b string) bool {
	x, y := strings.Split(a, "*"), strings.Split(b, "*")
	endX, endY := x[len(x)-1], y[len(y)-1]
	startsAgree := strings.HasPrefix(x[0], y[0]) || strings.HasPrefix(y[0], x[0])
	endsAgree := strings.HasSuffix(endX, endY) || strings.HasSuffix(endY, endX)
	bothHaveStars := len(x) > 1 && len(y) > 1
	return bothHaveStars && startsAgree && endsAgree
}
