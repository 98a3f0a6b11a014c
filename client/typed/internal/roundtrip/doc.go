// Package roundtrip finds what encoding/json drops or changes in a value without returning an error.
//
// It accepts what the author of a type has chosen: a field with the tag json:"-", and a type that encodes and decodes itself.
package roundtrip
