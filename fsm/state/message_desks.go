package state

import "strings"

// Desks calls each for every desk (a channel of messages) that has a message, in the order of their names. It lists only the
// names that sort after the argument "after".
func (b *Board) Desks(after string, each func(desk string) bool) {
	if treesOf(b).said == nil { // the index of messages
		return
	}
	for {
		found := false
		// The index has a key "d" + desk + NUL + number for each message. The byte 1 sorts after NUL, so this skips all messages
		// of the previous desk.
		treesOf(b).said.Ascend("d"+after+"\x01", func(place string) bool {
			if place, found = strings.CutPrefix(place, "d"); found {
				after, _, _ = strings.Cut(place, "\x00")
			}
			return false
		})
		// If a desk was found, after now holds its name.
		if !found || !each(after) {
			return
		}
	}
}
