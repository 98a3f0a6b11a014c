package userfile

import (
	"math"
	"strconv"
	"strings"
)

// PriorityForms says in a message what Priority reads.
const PriorityForms = "a whole number from 0 to 9, P0 to P9, or a word such as urgent, high, medium or low"

// Priority reads a priority as people write it. The words keep the order that they have in the common issue trackers.
func Priority(text string) (_ uint32, ok bool) {
	switch text = strings.ToLower(text); text {
	case "highest", "blocker", "immediate":
		return 0, true
	case "urgent", "critical":
		return 1, true
	case "high", "major":
		return 3, true
	case "medium", "normal":
		return 5, true
	case "low", "minor":
		return 7, true
	case "lowest", "trivial":
		return 9, true
	}
	// Data frames and spreadsheets write 3 as 3.0 or 3,0, and issue trackers as P3.
	n, err := strconv.ParseFloat(strings.Replace(strings.TrimPrefix(text, "p"), ",", ".", 1), 64)
	inRange := 0 <= n && n <= 9
	return uint32(n), err == nil && inRange && n == math.Trunc(n)
}
