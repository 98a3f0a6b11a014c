// Package jsonform defines the JSON of records and results, so that `-o json` and the HTTP API agree.
//
// Names are snake_case, numbers are plain, times are RFC 3339 and durations are in milliseconds. A stored value is
// embedded byte for byte, which encoding/json cannot do. A member that is zero is left out, unless readers count on it.
package jsonform
