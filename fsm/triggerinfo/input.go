package triggerinfo

import "bytes"

// The input of a triggered item is a JSON object. Its fields up to "depth" name the trigger and the cause. Those after it
// ("reason", "source", "value") are copied from the cause, which a reader of the item may have no right to see.

// splitInput cuts an input after its depth. The search is safe, because only names and keys stand before that field.
func splitInput(input []byte) (head, copied []byte) {
	_, rest, _ := bytes.Cut(input, []byte(`,"depth":`))
	end := len(input) - len(bytes.TrimLeft(rest, "0123456789"))
	return input[:end:end], input[end:]
}

// InputWithheld is the input of a triggered item without what others wrote.
func InputWithheld(input []byte) []byte {
	head, _ := splitInput(input)
	return append(head, `,"withheld":true}`...)
}

// HasCopiedReason tells whether an input has a reason, such as why its cause was parked, which the cited version lacks.
func HasCopiedReason(input []byte) bool {
	_, copied := splitInput(input)
	return bytes.HasPrefix(copied, []byte(`,"reason":`))
}

// HasCopiedValue tells whether an input has the value of its cause, neither withheld nor omitted. The search cannot match
// within an earlier string, because quotes are escaped there.
func HasCopiedValue(input []byte) bool { return bytes.Contains(input, []byte(`,"value":`)) }
