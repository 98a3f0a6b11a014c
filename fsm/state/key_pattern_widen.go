package state

import "strings"

// WidenPattern returns the narrowest pattern that matches a key and all that pattern does. pattern is "" or an earlier result.
func WidenPattern(pattern, key string) string {
	if pattern == "" {
		return strings.Clone(key)
	}
	old, added := strings.Split(pattern, "/"), strings.Split(key, "/")
	wider := old[:min(len(old), len(added))]
	for i, glob := range wider {
		if glob != "**" && !matchSegment(glob, added[i]) {
			shared := 0
			for shared < min(len(glob), len(added[i])) && glob[shared] == added[i][shared] {
				shared++
			}
			wider[i] = glob[:shared] + "*"
		}
	}
	if len(old) != len(added) {
		wider[len(wider)-1] = "**"
	}
	if text := strings.Join(wider, "/"); len(text) <= MaxKeyBytes {
		return text
	}
	return wider[0] + "/**"
}
