package meant

// IsTypo reports whether typed is name with one mistake: a letter too many, too few or wrong, or
// two letters swapped. The first letters must agree, because "fork" is another word than "work".
func IsTypo(typed, name string) bool {
	same := 0
	for same < min(len(typed), len(name)) && typed[same] == name[same] {
		same++
	}
	if same == 0 || len(typed) < 3 {
		return false
	}
	a, b := typed[same:], name[same:]
	if a == "" || b == "" {
		return len(a)+len(b) == 1
	}
	swapped := len(a) > 1 && a[1:2]+a[:1]+a[2:] == b
	oneLetter := a[1:] == b || a == b[1:] || a[1:] == b[1:]
	return swapped || oneLetter
}
