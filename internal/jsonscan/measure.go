package jsonscan

// MaxToolValues bounds the values in the input of a tool. Decoded, each takes up to a hundred times the bytes of its JSON.
const MaxToolValues = 50_000

// Measure counts the values within a text, and finds how deeply they are nested, without decoding anything. The text need not be
// valid. An empty array or object counts as having one value.
func Measure(text []byte) (values, depth int) {
	level := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = closingQuote(text, i)
		case '\\':
			i++
		case ',':
			values++
		case '[', '{':
			values++
			level++
			depth = max(depth, level)
		case ']', '}':
			level = max(level-1, 0)
		}
	}
	return values, depth
}
