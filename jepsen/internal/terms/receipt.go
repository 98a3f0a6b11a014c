package terms

import "fmt"

const receiptForm = `{"generation":%d,"usd":%d}`

// Receipt says what an attempt has paid so far. A step that costs money stores it as its value, and the history
// records it for each cost report, so that the checkers can add up what was paid.
func Receipt(generation uint64, total int) string { return fmt.Sprintf(receiptForm, generation, total) }

// ParseReceipt reads what Receipt has written.
func ParseReceipt(text string) (generation uint64, total int, ok bool) {
	_, err := fmt.Sscanf(text, receiptForm, &generation, &total)
	return generation, total, err == nil
}
