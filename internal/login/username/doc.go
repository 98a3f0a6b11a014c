// Package username chooses the name of a caller that has no credential and states no name.
// The Python and TypeScript clients follow the same rule, and all are tested with client/testdata/default_names.json.
package username
