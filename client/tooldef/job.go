package tooldef

import "bytes"

// traceSchema is the argument of bb_read that follows citations across the whole board.
const traceSchema = `"trace":{"type":"boolean","description":"show what it cites and what cites it instead"},`

// ForJob returns a tool's description and schema without what the credential of a job cannot do.
func ForJob(name, description string, schema []byte) (string, []byte) {
	switch name {
	case "bb_read":
		schema = bytes.Replace(schema, []byte(traceSchema), nil, 1)
	case "bb_search":
		description = "Find what is known: ranks the findings, values and results that you can read by your words, and shows the best passages. " +
			"Call it first, before you work or answer a question."
	}
	return description, schema
}
