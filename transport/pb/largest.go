package wirepb

// LargestBoard is the first of the boards with the greatest size, or nil if all are empty.
func LargestBoard(boards []*BoardRow, size func(*BoardRow) uint64) (largest *BoardRow) {
	for _, b := range boards {
		if size(b) > size(largest) {
			largest = b
		}
	}
	return largest
}
