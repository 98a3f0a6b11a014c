package triggerinput

import "bytes"

// splitInput cuts the input of a triggered item after its depth. Only names and keys stand before that.
func splitInput(input []byte) (head, copied []byte) {
	_, rest, _ := bytes.Cut(input, []byte(`,"depth":`))
	end := len(input) - len(bytes.TrimLeft(rest, "0123456789"))
	return input[:end:end], input[end:]
}

// Withheld is the input of a triggered item without what others wrote.
func Withheld(input []byte) []byte {
	head, _ := splitInput(input)
	return append(head, `,"withheld":true}`...)
}

// HasCopiedReason tells that such an input says more than its cause does.
func HasCopiedReason(input []byte) bool {
	_, copied := splitInput(input)
	return bytes.HasPrefix(copied, []byte(`,"reason":`))
}

// HasCopiedValue tells that its value is neither withheld nor omitted. The texts before the value have their quotes escaped.
func HasCopiedValue(input []byte) bool { return bytes.Contains(input, []byte(`,"value":`)) }
