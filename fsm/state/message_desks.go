package state

import "strings"

// Desks calls each for the desks, which are the channels of a board, that have messages. It goes in the order of their
// names, and begins behind the name after.
func (b *Board) Desks(after string, each func(desk string) bool) {
	for found := treesOf(b).said != nil; found; {
		found = false
		// The byte 1 skips all places in the deskOrder of the previous desk.
		treesOf(b).said.Ascend("d"+after+"\x01", func(place string) bool {
			if place, found = strings.CutPrefix(place, "d"); found {
				after, _, _ = strings.Cut(place, "\x00")
			}
			return false
		})
		found = found && each(after)
	}
}
